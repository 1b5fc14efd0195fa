// Sends requests for membership changes to member 1, whose proposals are applied at once.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import type { ErrorSymbol } from '@quorate/api';
import { noMetrics } from '@quorate/base';
import type { PeerPromotion } from '@quorate/rafthttp';
import { ConfChangeKind, decodeMember, encodeMember, encodePromotion } from '@quorate/state-machine';
import { listed } from './bootstrap/testing/peers.ts';
import { MembershipChanges, type MembershipChangesDeps, type MembershipResult } from './membership-changes.ts';
import { urlOf, VersionSetup } from './versions/testing/version-setup.ts';

const never = () => {};
const outcomeOf = async (request: Promise<MembershipResult>) => {
  const result = await request;
  return result.kind === 'failed' ? result.symbol.replace('ErrGRPC', '') : 'changed';
};

/**
 * @param others has a letter for each member from id 2 on: a voter that works (v), is down (d) or has not started (n),
 * or a learner (l)
 */
function setUp(others: string, version = '3.7.0', strictReconfigCheck = true) {
  const setup = new VersionSetup();
  const { cluster, clock } = setup;
  const kindOf = (id: bigint) => `v${others}`[Number(id) - 1];
  cluster.setAttributes(1n, 'm1', []);
  for (let id = 2n; id <= others.length + 1; id++) {
    const isLearner = kindOf(id) === 'l';
    const member = listed(id, urlOf(id), { isLearner, name: kindOf(id) === 'n' ? '' : `m${id}` });
    cluster.apply({
      type: isLearner ? ConfChangeKind.addLearnerNode : ConfChangeKind.addNode,
      nodeId: id,
      context: encodeMember(member),
    });
  }
  cluster.setClusterVersion(version);
  const state = {
    readError: undefined as ErrorSymbol | undefined,
    learnerMatch: 100 as number | undefined,
    hangs: false,
    promote: async (): Promise<PeerPromotion> => assert.fail(),
  };
  const [events, contexts] = [[] as string[], [] as Uint8Array[]];
  const replica: MembershipChangesDeps['replica'] = {
    ...{ leader: 1n, isLeader: true, roleListeners: new Set(), committedIndex: 0 },
    workingSince: (id) => (kindOf(id) === 'd' || id === 1n ? undefined : -5_000),
    isWorking: (id) => kindOf(id) !== 'd',
    linearizableRead: ({ readable, failed }) => {
      events.push('read');
      if (state.readError === undefined) readable();
      else failed(state.readError);
    },
    proposeConfChange: (change, outcome, term) => {
      events.push(term === undefined ? 'propose' : `propose in term ${term}`);
      contexts.push(change.context);
      if (setup.rejection !== undefined) outcome.failed(setup.rejection);
      else if (!state.hangs)
        outcome.applied({ kind: 'membership', revision: 1, outcome: cluster.apply(change), members: cluster.members });
      return () => void events.push('cancel');
    },
  };
  const changes = new MembershipChanges(
    {
      ...setup,
      replica,
      metrics: noMetrics,
      sha1: (bytes) => createHash('sha1').update(bytes).digest(),
      network: { activeSince: (id) => (kindOf(id) === 'd' || id === 1n ? undefined : -5_000) },
      peerClient: { ...setup.peerClient, promote: () => state.promote() },
      appliedIndex: () => 0,
      matchOf: (id) => (id === 1n ? 100 : state.learnerMatch),
    },
    { strictReconfigCheck, requestTimeoutMs: 500 },
  );
  const follow = (leader: bigint) => Object.assign(replica, { leader, isLeader: false });
  return { setup, cluster, clock, state, events, contexts, changes, follow };
}

test('a member is added only with valid URLs, and with the strict check only if the quorum stays', async () => {
  const [url, socket] = ['http://new:1', 'unix:///tmp/socket'];
  for (const [others, version, urls, isLearner, strict, lenient = strict] of [
    ['vv', '3.7.0', [url], false, 'changed'],
    ['vv', '3.7.0', [], false, 'MemberBadURLs'],
    ['vv', '3.7.0', [url, 'http://a%zz:1'], false, 'MemberBadURLs'],
    ['vv', '3.7.0', [socket], false, 'changed'],
    ['vv', '3.5.0', [url, socket], false, 'MemberBadURLs'],
    ['vv', '3.7.0', [urlOf(2n)], false, 'PeerURLExist'],
    ['vn', '3.7.0', [url], false, 'MemberNotEnoughStarted', 'changed'],
    ['vn', '3.7.0', [url], true, 'changed'],
    ['vd', '3.7.0', [url], true, 'Unhealthy', 'changed'],
    ['l', '3.7.0', [url], true, 'TooManyLearners'],
  ] as const) {
    for (const isStrict of [true, false]) {
      const { changes } = setUp(others, version, isStrict);
      assert.equal(
        await outcomeOf(changes.add(urls, isLearner, never)),
        isStrict ? strict : lenient,
        `${others} ${urls}`,
      );
    }
  }
});

test('a new member has sorted URLs and its role, and the same URLs get another id a second later', async () => {
  const { clock, changes } = setUp('vv');
  const add = () => changes.add(['http://b:1', 'http://a:1'], true, never);
  const result = await add();
  assert.ok(result.kind === 'changed');
  const member = { id: result.id, name: '', peerUrls: ['http://a:1', 'http://b:1'], clientUrls: [], isLearner: true };
  assert.deepEqual(result.members.at(-1), member);
  assert.equal(await outcomeOf(add()), 'MemberExist');
  await changes.remove(result.id, never);
  assert.equal(await outcomeOf(add()), 'MemberNotFound');
  clock.advance(1_000);
  assert.equal(await outcomeOf(add()), 'changed');
});

test('a second learner is not proposed while the cluster has no version', async () => {
  for (const [others, version, isLearner, isProposed] of [
    ['l', '3.0.0', true, false],
    ['l', '3.0.0', false, true],
    ['v', '3.0.0', true, true],
    ['l', '3.5.0', true, true],
    ['l', '3.7.0', true, true],
  ] as const) {
    const { changes, events } = setUp(others, version);
    await changes.add(['http://new:1'], isLearner, never);
    assert.deepEqual(events, isProposed ? ['propose'] : [], `${others} ${version}`);
  }
});

test('with the strict check a member is removed only if the others keep a quorum', async () => {
  for (const [others, id, expected] of [
    ['vv', 1n, 'changed'],
    ['vd', 3n, 'changed'],
    ['vd', 2n, 'Unhealthy'],
    ['vd', 1n, 'Unhealthy'],
    ['dd', 2n, 'changed'],
    ['vn', 2n, 'MemberNotEnoughStarted'],
    ['ddl', 4n, 'changed'],
    ['vv', 9n, 'MemberNotFound'],
  ] as const) {
    const { changes, cluster, setup } = setUp(others);
    assert.deepEqual(
      [await outcomeOf(changes.remove(id, never)), cluster.isRemoved(id)],
      [expected, expected === 'changed'],
    );
    assert.equal(/connected to all peers/.test(setup.warnings.join()), expected === 'Unhealthy');
    const lenient = await outcomeOf(setUp(others, '3.7.0', false).changes.remove(id, never));
    assert.equal(lenient, id === 9n ? expected : 'changed');
  }
});

test('an update has the current role of the member, which needs a read for a learner beside old releases', async () => {
  for (const [name, version, id, expected] of [
    ['a voter beside 3.5', '3.5.0', 2n, ['propose']],
    ['a learner beside 3.5', '3.5.0', 3n, ['read', 'propose']],
    ['an unknown member beside 3.5', '3.5.0', 9n, ['read', 'propose']],
    ['a learner beside 3.7', '3.7.0', 3n, ['propose']],
  ] as const) {
    const { changes, events, contexts } = setUp('dl', version);
    assert.equal(
      await outcomeOf(changes.update(id, ['http://new:1'], never)),
      id === 9n ? 'MemberNotFound' : 'changed',
      name,
    );
    assert.deepEqual(
      [events, contexts.map(decodeMember)],
      [expected, [listed(id, 'http://new:1', { isLearner: id === 3n })]],
      name,
    );
  }
  const { changes, state, events } = setUp('l', '3.5.0');
  state.readError = 'ErrGRPCNoLeader';
  assert.equal(await outcomeOf(changes.update(2n, ['no URL'], never)), 'MemberBadURLs');
  assert.deepEqual([await outcomeOf(changes.update(2n, ['http://new:1'], never)), events], ['NoLeader', ['read']]);
});

test('the leader promotes a learner that has nine tenths of its log, if the new quorum has started and works', async () => {
  for (const [name, others, id, match, strict, lenient = strict] of [
    ['a learner with nine tenths of the log', 'lv', 2n, 90, 'changed'],
    ['a learner that lags', 'lv', 2n, 89, 'LearnerNotReady'],
    ['a learner without a known progress', 'lv', 2n, undefined, 'MemberNotFound'],
    ['an unknown member', 'lv', 9n, 100, 'MemberNotFound'],
    ['a voter', 'lv', 3n, 100, 'MemberNotLearner'],
    ['two voters have not started', 'lnn', 2n, 100, 'MemberNotEnoughStarted', 'changed'],
    ['two voters are down', 'ldd', 2n, 100, 'LearnerNotReady', 'changed'],
    ['one voter is down', 'lvd', 2n, 100, 'changed'],
  ] as const) {
    for (const isStrict of [true, false]) {
      const { changes, state, events } = setUp(others, '3.7.0', isStrict);
      state.learnerMatch = match;
      const expected = isStrict ? strict : lenient;
      assert.deepEqual(
        [await outcomeOf(changes.promote(id, '', never)), events],
        [expected, expected === 'changed' ? ['propose'] : []],
        `${name}, strict: ${isStrict}`,
      );
    }
  }
});

test('a follower returns the verdict of the leader, and trusts a refusal after a retry only when it has caught up', async () => {
  const retry = { kind: 'retry', reason: '' } as const;
  const cases: [name: string, id: bigint, PeerPromotion[], ErrorSymbol | undefined, string][] = [
    ['a promotion', 2n, [{ kind: 'promoted', members: [] }], undefined, 'changed'],
    ['an unknown member', 2n, [{ kind: 'not-found' }], undefined, 'MemberNotFound'],
    ['a learner that lags', 2n, [{ kind: 'not-ready' }], undefined, 'LearnerNotReady'],
    ['a member that is no learner', 2n, [{ kind: 'not-learner' }], undefined, 'MemberNotLearner'],
    ['a timeout', 2n, [{ kind: 'timeout' }], undefined, 'Timeout'],
    [
      'a refusal after a retry, although the learner is promoted',
      2n,
      [retry, { kind: 'not-ready' }],
      undefined,
      'changed',
    ],
    [
      'a refusal after a retry, and a read that fails',
      2n,
      [retry, { kind: 'not-learner' }],
      'ErrGRPCNoLeader',
      'Timeout',
    ],
    ['an unknown member after a retry', 2n, [retry, { kind: 'not-found' }], undefined, 'MemberNotFound'],
    [
      'a refusal after a retry for a member that was a voter before',
      3n,
      [retry, { kind: 'not-learner' }],
      undefined,
      'MemberNotLearner',
    ],
  ];
  for (const [name, id, responses, readError, expected] of cases) {
    const { changes, state, cluster, clock, follow } = setUp('lv');
    follow(3n);
    state.readError = readError;
    state.promote = async () => {
      cluster.apply({ type: ConfChangeKind.addNode, nodeId: 2n, context: encodePromotion(2n) });
      return responses.shift() ?? assert.fail();
    };
    const outcome = outcomeOf(changes.promote(id, '', never));
    await clock.advanceAsync(500);
    assert.equal(await outcome, expected, name);
  }
  const { changes, clock, follow } = setUp('lv');
  follow(0n);
  const outcome = outcomeOf(changes.promote(2n, '', never));
  await clock.advanceAsync(500);
  assert.equal(await outcome, 'NoLeader');
});

test('a single attempt tells whether its change was applied in time, and is cancelled otherwise', async () => {
  for (const [name, nodeId, problem, expected] of [
    ['an applied change', 2n, '', true],
    ['an unknown member', 9n, '', false],
    ['a rejected proposal', 2n, 'rejection', false],
    ['a proposal that hangs', 2n, 'hang', false],
  ] as const) {
    const { setup, changes, state, clock, events } = setUp('v');
    if (problem === 'rejection') setup.rejection = 'ErrGRPCNoLeader';
    state.hangs = problem === 'hang';
    const result = changes.proposeOnce({ type: ConfChangeKind.removeNode, nodeId, context: new Uint8Array(0) }, 4, 300);
    await clock.advanceAsync(300);
    assert.deepEqual(
      [await result, events],
      [expected, ['propose in term 4', ...(state.hangs ? ['cancel'] : [])]],
      name,
    );
  }
});
