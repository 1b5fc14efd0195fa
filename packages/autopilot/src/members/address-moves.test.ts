// Checks copies, swapped addresses, and members that cannot catch up at their new address.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ErrorSymbol, MemberInfo } from '@quorate/api';
import { double } from '@quorate/base/testing';
import type { MemberStatus } from '../protocol.ts';
import { AddressKeeper, type AddressKeeperDeps } from './address-keeper.ts';

const processId = 99n;
const urlOf = (host: string) => `http://${host}:2380`;
const listOf = (...hosts: string[]): MemberInfo[] =>
  hosts.map((text, i) => ({
    id: BigInt(i + 1),
    name: `m${i + 1}`,
    peerUrls: text.split(' ').map(urlOf),
    clientUrls: [],
    isLearner: false,
  }));

interface Process extends Partial<MemberStatus> {
  readonly members?: readonly MemberInfo[];
  readonly clusterId?: bigint;
}

/** Member 1 has applied entry 5, and advertises the host `new`. By default the others find it there. */
function setUp(members: MemberInfo[], processes: Readonly<Record<string, Process>>, hasCaughtUp = true) {
  const events: string[] = [];
  const state: { updateError?: ErrorSymbol; onAsked?: () => void } = {};
  const at = (url: string) => processes[new URL(url).hostname] ?? assert.fail('no response');
  const status = { kind: 'member', leader: 2n, appliedIndex: 5, revision: 1, foundProcessIds: [processId] };
  const deps = double<AddressKeeperDeps>({
    member: {
      memberId: 1n,
      cluster: { members, member: (id: bigint) => members.find((one) => one.id === id) },
      catchUp: async () => hasCaughtUp,
      appliedIndex: () => 5,
      isOtherCluster: (clusterId: bigint) => clusterId !== 7n,
    },
    client: {
      status: async (url: string, _: number, search?: object) => {
        if (search !== undefined) state.onAsked?.();
        return { ...status, ...at(url) };
      },
    },
    peerClient: {
      members: async (url: string) => ({ clusterId: at(url).clusterId ?? 7n, members: at(url).members ?? members }),
    },
    log: {
      record: (action: string) => events.push(action),
      warn: (_: string, { reason }: { reason?: string }) => reason && events.push(reason),
    },
    address: {
      processId,
      advertisedUrls: [urlOf('new')],
      update: async (id: bigint, urls: string[]) => {
        events.push(`${id} at ${urls.map((url) => new URL(url).hostname)}`);
        return state.updateError;
      },
      connect: ({ peerUrls }: MemberInfo) => events.push(`connect ${peerUrls}`),
    },
  });
  const keeper = new AddressKeeper(deps, { electionMs: 100, peerAccess: 'open' });
  const check = async () => {
    await keeper.check();
    return events.splice(0);
  };
  return { keeper, state, check };
}

test('a copy stops even without a majority, but not beside another member or another cluster', async () => {
  const twin = { id: 1n, processId: 5n };
  const check = (old: Process) => setUp(listOf('dead old', 'm2'), { old }, false).check();
  await assert.rejects(check(twin), { code: 'config/start', message: /so this directory is a copy/ });
  for (const [name, other] of [
    ['the same process', { processId }],
    ['another member', { id: 2n }],
    ['another cluster', { clusterId: 8n }],
  ] as const)
    assert.deepEqual(await check({ ...twin, ...other }), [], name);
});

test('a member takes its URL from the member that is listed with it, and stops at a failed update', async () => {
  const m2 = { id: 2n };
  assert.deepEqual(await setUp(listOf('old', 'm2', 'new'), { m2 }).check(), ['3 at moved-3', '1 at new', 'move']);
  const { state, check } = setUp(listOf('old', 'm2', 'new m3'), { m2 });
  assert.deepEqual(await check(), ['3 at m3', '1 at new', 'move']);
  state.updateError = 'ErrGRPCTimeout';
  assert.deepEqual(await check(), ['3 at m3', 'ErrGRPCTimeout']);
});

test('a member replaces its placeholder, although its entry has been right', async () => {
  const members = listOf('new', 'm2');
  const { check } = setUp(members, { m2: { id: 2n } });
  assert.deepEqual(await check(), []);
  Object.assign(members[0] ?? {}, { peerUrls: ['unix://moved-1:0'] });
  assert.deepEqual(await check(), ['1 at new', 'move']);
});

test('a member does not undo an update that arrives while it asks the voters', async () => {
  const members = listOf('old', 'm2');
  const { state, check } = setUp(members, { m2: { id: 2n } });
  state.onAsked = () => Object.assign(members[0] ?? {}, { peerUrls: [urlOf('next')] });
  assert.deepEqual(await check(), []);
});

test('the warning names the voter that finds another process, and a learner needs a majority without itself', async () => {
  const refusing = setUp(listOf('old', 'm2', 'm3'), { m2: { id: 2n }, m3: { id: 3n, foundProcessIds: [5n] } });
  assert.deepEqual(await refusing.check(), ['the voter m3 does not reach this process at the advertised URLs']);
  const members = listOf('old', 'm2', 'm3').map((one) => ({ ...one, isLearner: one.id === 1n }));
  assert.deepEqual(await setUp(members, { m2: { id: 2n } }).check(), ['no majority confirms the new address']);
});

test('a moved member that cannot catch up connects to the leader in the newest list of its cluster', async () => {
  const [older, newer] = [listOf('old', 'older', 'm3'), listOf('old', 'newer', 'm3')];
  const connections = async (m3: Process, m2: Process = { id: 2n, members: older }, own = 'old') => {
    const events = await setUp(listOf(own, 'm2', 'm3'), { m2, m3: { id: 3n, members: newer, ...m3 } }, false).check();
    return events.flatMap((event) => /^connect http:..(\w+)/.exec(event)?.[1] ?? []);
  };
  assert.deepEqual(await connections({ appliedIndex: 6 }), ['newer']);
  for (const [name, unfit] of [
    ['a peer without a leader', { leader: 0n }],
    ['a peer of another cluster', { clusterId: 8n }],
    ['a peer with the id of this member', { id: 1n }],
  ] as const)
    assert.deepEqual(await connections({ appliedIndex: 6, ...unfit }), ['older'], name);
  assert.deepEqual(await connections({ appliedIndex: 4 }, { id: 2n, appliedIndex: 4 }), []);
  assert.deepEqual(await connections({}, undefined, 'new'), []);
});

test('a search finds a listed member at its listed URLs and at the sought ones, and no other member', async () => {
  const { keeper } = setUp(listOf('m1', 'm2', 'm3'), {
    m2: { id: 2n },
    a: { id: 3n, processId: 3n },
    b: { id: 4n, processId: 4n },
  });
  const search = (sought: bigint) => keeper.search({ sought, soughtUrls: ['a', 'b', 'c'].map(urlOf) });
  assert.deepEqual(await search(2n), { reachesSought: true, foundProcessIds: [] });
  assert.deepEqual(await search(3n), { reachesSought: false, foundProcessIds: [3n] });
  assert.deepEqual(await search(4n), { reachesSought: false, foundProcessIds: [] });
});
