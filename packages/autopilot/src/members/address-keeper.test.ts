import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberInfo } from '@quorate/api';
import type { LogFields } from '@quorate/base';
import { double } from '@quorate/base/testing';
import type { ActionLog } from '../actions.ts';
import type { PilotedMember } from '../contract.ts';
import type { AutopilotClient, MemberStatus, Search } from '../protocol.ts';
import { AddressKeeper } from './address-keeper.ts';

const processId = 99n;
const urlOf = (host: string) => `http://${host}:2380`;

/** Member 1 is listed at one host and advertises another. The other voters run at `m2` and `m3`. */
class Fixture {
  members: MemberInfo[];
  /** For each voter, the hosts at which it reaches member 1. A voter without an entry is down. */
  readonly reached: Map<bigint, readonly string[]>;
  readonly warnings: LogFields[] = [];
  private readonly keeper: AddressKeeper;

  constructor(listed: string, advertised: string, reached: readonly (readonly string[] | undefined)[]) {
    this.members = reached.map((_, i) => {
      const [name, host] = [`m${i + 1}`, i === 0 ? listed : `m${i + 1}`];
      return { id: BigInt(i + 1), name, peerUrls: [urlOf(host)], clientUrls: [], isLearner: false };
    });
    this.reached = new Map(reached.flatMap((hosts, i) => (hosts === undefined ? [] : [[BigInt(i + 1), hosts]])));
    const members = () => this.members;
    const cluster = {
      get members() {
        return members();
      },
      member: (id: bigint) => members().find((one) => one.id === id),
    };
    const log = { record() {}, warn: (_: string, fields: LogFields) => void this.warnings.push(fields) };
    this.keeper = new AddressKeeper(
      {
        member: double<PilotedMember>({ memberId: 1n, cluster, catchUp: async () => true }),
        client: { status: async (url, _, search) => this.statusAt(url, search) } as AutopilotClient,
        peerClient: { members: () => assert.fail('no twin responds') },
        log: double<ActionLog>(log),
        address: {
          processId,
          advertisedUrls: [urlOf(advertised)],
          update: async (_, urls) => this.list(urls),
          connect: () => assert.fail('the member has caught up'),
        },
      },
      { electionMs: 100, peerAccess: 'open' },
    );
  }

  list(peerUrls: readonly string[]): undefined {
    this.members = this.members.map((one) => (one.id === 1n ? { ...one, peerUrls } : one));
  }

  /** Returns the listed host after the checks. */
  async check(count = 1): Promise<string> {
    for (let i = 0; i < count; i++) await this.keeper.check();
    return new URL(this.members[0]?.peerUrls[0] as string).hostname;
  }

  private statusAt(url: string, search: Search | undefined): MemberStatus | undefined {
    const reaches = (id: bigint, one: string) => this.reached.get(id)?.map(urlOf).includes(one) === true;
    const status = { kind: 'member', leader: 1n, appliedIndex: 1, revision: 1 } as const;
    if (search === undefined) return reaches(1n, url) ? { ...status, id: 1n, processId } : undefined;
    const id = this.members.find(({ peerUrls }) => peerUrls.includes(url))?.id ?? 0n;
    if (!this.reached.has(id)) return undefined;
    const foundProcessIds = search.soughtUrls?.flatMap((one) => (reaches(id, one) ? processId : []));
    return { ...status, id, foundProcessIds, reachesSought: this.members[0]?.peerUrls.some((one) => reaches(id, one)) };
  }
}

test('an address is published only if a majority responds, and each voter that responds reaches it', async () => {
  const listedAfter = (...others: (readonly string[] | undefined)[]) =>
    new Fixture('old', 'new', [['new'], ...others]).check();
  assert.equal(await listedAfter(['new'], ['new']), 'new');
  assert.equal(await listedAfter(['new'], undefined), 'new');
  assert.equal(await listedAfter(undefined, undefined), 'old');
  assert.equal(await listedAfter(['new'], []), 'old');
  assert.equal(await listedAfter(['new'], ['new', 'old']), 'old');
});

test('a moved member does not publish localhost, and advises the flag instead', async () => {
  for (const others of [[], [[], []]]) {
    const fixture = new Fixture('old', 'localhost', [['localhost'], ...others]);
    assert.equal(await fixture.check(), 'old');
    assert.match(String(fixture.warnings[0]?.advice), /^The advertised URLs work only on this machine/);
  }
});

test('the only voter replaces localhost although it works, but no other working address', async () => {
  assert.equal(await new Fixture('localhost', 'new', [['localhost', 'new']]).check(), 'new');
  assert.equal(await new Fixture('localhost', 'new', [['localhost']]).check(), 'localhost');
  assert.equal(await new Fixture('old', 'new', [['old', 'new']]).check(9), 'old');
});

test('a listed address that has worked is replaced after four failed checks in a row', async () => {
  const fixture = new Fixture('old', 'new', [['new'], ['old', 'new'], undefined]);
  await fixture.check();
  fixture.reached.set(2n, ['new']);
  assert.equal(await fixture.check(3), 'old');
  assert.equal(await fixture.check(), 'new');
});

test("an operator's update is not undone", async () => {
  for (const listed of ['old', 'new']) {
    const fixture = new Fixture(listed, 'new', [['new'], ['old', 'new'], undefined]);
    await fixture.check();
    fixture.list([urlOf('next')]);
    assert.equal(await fixture.check(9), 'next');
  }
});
