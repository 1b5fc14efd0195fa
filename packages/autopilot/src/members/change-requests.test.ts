import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ConfChangeKind, decodeMember } from '@quorate/state-machine';
import { type AdmitRequest, encodeMessage } from '../protocol.ts';
import { AutopilotFixture, type Overrides, urlOf } from '../testing/autopilot-fixture.ts';

type Status = Parameters<typeof encodeMessage>[0] | 'etcd';

const admit: AdmitRequest = {
  kind: 'admit',
  clusterId: 7n,
  id: 9n,
  replaces: 0n,
  name: 'new',
  peerUrls: [urlOf(8), urlOf(9)],
  reason: 'empty',
};
const sender = { kind: 'empty', id: 9n } as const;
const running = { kind: 'member', id: 9n, leader: 1n, appliedIndex: 1, revision: 1 } as const;

async function ask({ autopilot }: AutopilotFixture, request: Partial<AdmitRequest> = {}): Promise<string> {
  const { kind, reason } = JSON.parse(await autopilot.handle(encodeMessage({ ...admit, ...request }, '')));
  return reason === undefined ? kind : `${kind}: ${reason}`;
}

/** A URL without a status does not respond. */
const responding = (statuses: Readonly<Record<string, Status | undefined>>): Overrides => ({
  peerClient: {
    autopilot: async (url) => {
      const status = statuses[url] ?? assert.fail('no response');
      return status === 'etcd' ? undefined : encodeMessage(status);
    },
  },
});

test('only a leader of the same cluster changes the members, and only with credentials', async () => {
  for (const [name, fixture, request, expected] of [
    [
      'a leader without credentials',
      new AutopilotFixture('leader', 3, 0, { options: { peerAccess: 'open' } }),
      {},
      /^forbidden: the leader has no cred/,
    ],
    [
      'a leader of another cluster',
      new AutopilotFixture('leader'),
      { clusterId: 8n },
      /^later: the leader belongs to another cluster/,
    ],
    ['a follower', new AutopilotFixture('follower'), {}, /^later: the leader has changed/],
  ] as const) {
    assert.match(await ask(fixture, request), expected, name);
    assert.deepEqual(fixture.proposals, [], name);
  }
});

test('the leader handles one request at a time', async () => {
  const fixture = new AutopilotFixture('leader');
  assert.deepEqual(await Promise.all([ask(fixture), ask(fixture)]), [
    'done',
    'later: the leader is changing another member',
  ]);
  assert.deepEqual([await ask(fixture), fixture.proposals], ['done', [ConfChangeKind.addLearnerNode]]);
});

test('the leader proposes a learner in its own term, and does not repeat a change that was not applied', async () => {
  const proposed: unknown[] = [];
  const member: Overrides['member'] = {
    changeAsLeader: async ({ context }, term) => proposed.push([decodeMember(context), term]) > 1 && assert.fail(),
  };
  assert.match(await ask(new AutopilotFixture('leader', 3, 0, { member })), /^later: the change was not applied/);
  assert.deepEqual(proposed, [[{ id: 9n, name: '', peerUrls: admit.peerUrls, clientUrls: [], isLearner: true }, 1]]);
});

test('the leader adds a learner only if each process at its URLs is the sender, and one responds', async () => {
  for (const [name, first, second, isAdded] of [
    ['the sender at both URLs', sender, sender, true],
    ['no response at one URL', undefined, sender, true],
    ['no response at any URL', undefined, undefined, false],
    ['another id at one URL', sender, { ...sender, id: 5n }, false],
    ['a running member at one URL', sender, running, false],
  ] as const) {
    const fixture = new AutopilotFixture('leader', 3, 0, responding({ [urlOf(8)]: first, [urlOf(9)]: second }));
    assert.match(await ask(fixture), isAdded ? /^done$/ : /^later: the leader does not reach this process/, name);
  }
});

test('a wiped member keeps its id only if the learner in its way runs and will not be promoted', async () => {
  for (const [caseName, learner, expected] of [
    ['a learner that runs etcd', 'etcd', /^keep-id/],
    ['a learner that stays a learner', { ...running, staysLearner: true }, /^keep-id/],
    ['a learner that waits for its promotion', running, /^later/],
    ['a learner without data', sender, /^later/],
    ['a learner that does not respond', undefined, /^later/],
  ] as const) {
    const fixture = new AutopilotFixture('leader', 3, 1, responding({ [urlOf(3)]: sender, [urlOf(4)]: learner }));
    assert.match(await ask(fixture, { replaces: 3n, name: 'm3', peerUrls: [urlOf(3)] }), expected, caseName);
    assert.deepEqual(fixture.proposals, [], caseName);
  }
});

test('a member warns once when authentication leaves it without credentials', async () => {
  const joinToken = { sign: () => '', verify: () => true };
  for (const [name, peerAccess, deps, count] of [
    ['a shared CA without a join token', 'shared-authority', {}, 1],
    ['a shared CA with a join token', 'shared-authority', { joinToken }, 0],
    ['a CA for members only', 'members', {}, 0],
  ] as const) {
    let isEnabled = false;
    const member = { isAuthEnabled: () => isEnabled };
    const fixture = new AutopilotFixture('follower', 3, 0, { member, deps, options: { peerAccess } });
    await fixture.advance(10);
    assert.equal(fixture.warnings.length, 0, name);
    isEnabled = true;
    await fixture.advance(30);
    assert.equal(
      fixture.warnings.filter(({ advice }) => String(advice).includes('--join-token-file')).length,
      count,
      name,
    );
  }
});
