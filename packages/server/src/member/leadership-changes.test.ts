import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { double, ManualClock } from '@quorate/base/testing';
import { type LeaderProposals, type ProposalOutcome, RequestField } from '../replica/proposals.ts';
import { OpenStreams } from '../services/member-context.ts';
import { recordingLogger } from '../services/testing/scripted-call.ts';
import { checkpointLeases, Leadership, type LeadershipDeps, revokeLeases } from './leadership.ts';

/** Creates member 1, which leads a cluster of three. */
function lead() {
  const clock = new ManualClock();
  const logger = recordingLogger();
  const effects: string[] = [];
  const state = {
    ...{ leader: 1n, successors: [2n, 3n], isSoleVoter: false, isQuorate: false, isReady: true },
    ...{ lostMs: 0, quorumReturnedMs: -10_000, asked: [] as bigint[] },
  };
  const expiry = {
    isPrimary: false,
    promote(marginMs: number) {
      expiry.isPrimary = true;
      effects.push(`promote ${marginMs}`);
    },
    demote() {
      expiry.isPrimary = false;
    },
    shortenEstimates: (ms: number) => effects.push(`shorten ${ms}`),
  };
  const streams = new OpenStreams();
  const deps = double<LeadershipDeps>({
    ...{ clock, logger, expiry, streams, memberId: 1n },
    peers: { activePeers: () => 2 },
    releases: { update: (id: bigint) => state.asked.push(id), areAllQuorate: () => state.isQuorate },
    quorumReturnedMs: () => state.quorumReturnedMs,
    advanceTicks: (ticks: number) => effects.push(`advance ${ticks}`),
    leader: () => state.leader,
    isLeader: () => state.leader === 1n,
    leaderLostMs: () => state.lostMs,
    isSoleVoter: () => state.isSoleVoter,
    isSoleMember: () => state.isSoleVoter,
    successors: () => state.successors,
    startTransfer: (to: bigint) => effects.push(`${clock.nowMs()} offer ${to}`) > 0 && state.isReady,
  });
  const options = { heartbeatMs: 100, electionMs: 1000, requestTimeoutMs: 7050, initialElectionTickAdvance: true };
  const leadership = new Leadership(deps, double(options));
  const elect = (leader: bigint, term = 3) => {
    state.leader = leader;
    leadership.roleChanged(double({ leader, term, isLeader: leader === 1n }));
  };
  const apply = (appliedTerm: number) =>
    leadership.entriesApplied(double({ appliedTerm }), double({ isLeader: state.leader === 1n, term: 3 }));
  /** Records the time at which a promise resolves, and its result. */
  const track = (promise: Promise<unknown>) =>
    void promise.then((result) => effects.push(`${clock.nowMs()} ${result ?? 'done'}`));
  return { clock, logger, effects, state, expiry, streams, leadership, elect, apply, track };
}

test('only a leader expires leases, from the first entry of its own term until it steps down or stops', () => {
  const { effects, expiry, leadership, elect, apply } = lead();
  elect(2n);
  apply(3);
  elect(1n);
  apply(2);
  assert.deepEqual(effects, []);
  apply(3);
  elect(1n);
  apply(3);
  assert.deepEqual([effects, expiry.isPrimary], [['promote 1000'], true]);
  elect(0n);
  assert.equal(expiry.isPrimary, false);
  elect(1n);
  apply(3);
  leadership.stop();
  assert.equal(expiry.isPrimary, false);
});

test('leases get the time that an early election has saved, until all members are known to be Quorate', () => {
  const early = (isSoleVoter: boolean, isQuorate: boolean) => {
    const member = lead();
    member.leadership.start();
    member.clock.advance(500);
    Object.assign(member.state, { quorumReturnedMs: 200, isSoleVoter, isQuorate });
    member.apply(3);
    return member;
  };
  assert.deepEqual(early(true, true).effects, ['promote 1000']);
  assert.deepEqual(early(false, true).effects, ['promote 1700', 'shorten 700']);
  for (const leader of [1n, 2n]) {
    const { clock, effects, state, elect } = early(false, false);
    clock.advance(1000);
    assert.deepEqual(effects.splice(0), ['promote 1700']);
    elect(leader);
    state.isQuorate = true;
    clock.advance(5000);
    assert.deepEqual(effects, leader === 1n ? ['shorten 700'] : []);
  }
});

test('a member ends the streams that require a leader after 3.5 election timeouts without one', () => {
  const { clock, effects, state, streams, leadership, elect } = lead();
  streams.add((symbol) => effects.push(symbol), true);
  leadership.start();
  elect(2n);
  state.lostMs = 3499;
  clock.advance(1000);
  assert.deepEqual([effects, state.asked], [[], [2n, 2n]]);
  state.lostMs = 3500;
  clock.advance(1000);
  assert.deepEqual(effects, ['ErrGRPCNoLeader']);
});

test('a member that starts without a leader skips most of its first timeout, and a stop leaves no timer', () => {
  for (const [name, leader, runMs, advances] of [
    ['no leader', 0n, 50, ['advance 8']],
    ['a known leader', 2n, 50, []],
    ['a stop right after the start', 0n, 0, []],
  ] as const) {
    const { clock, effects, state, leadership } = lead();
    state.leader = leader;
    leadership.start();
    clock.advance(runMs);
    leadership.stop();
    assert.deepEqual([effects, clock.timerCount], [advances, 0], name);
  }
});

test("each change of the leader is logged once, in etcd's words", () => {
  const { logger, elect } = lead();
  for (const [term, leader] of [0n, 10n, 10n, 11n, 0n].entries()) elect(leader, term);
  assert.deepEqual(logger.lines, [
    'info: raft.node: 1 elected leader a at term 1',
    'info: raft.node: 1 changed leader from a to b at term 3',
    'info: raft.node: 1 lost leader b at term 4',
  ]);
});

test('a transfer is offered at each heartbeat until it starts, and ends when the chosen member leads', async () => {
  const { clock, logger, effects, state, leadership, elect, track } = lead();
  await clock.advanceAsync(1000);
  state.isReady = false;
  track(leadership.move(2n));
  await clock.advanceAsync(100);
  state.isReady = true;
  await clock.advanceAsync(300);
  elect(0n);
  await clock.advanceAsync(100);
  elect(2n);
  await clock.settleAsync();
  assert.deepEqual(effects, ['1000 offer 2', '1100 offer 2', '1200 offer 2', '1500 true']);
  assert.deepEqual([logger.lines.at(-1), logger.fields.at(-1)?.took], ['info: leadership transfer finished', '500ms']);
  assert.equal(clock.timerCount, 0);
  assert.equal(await Promise.race([leadership.move(2n), clock.settleAsync()]), true);
});

test('a transfer fails at the request timeout if another member leads, and a follower offers nothing', async () => {
  const { clock, logger, effects, state, leadership, elect, track } = lead();
  state.isReady = false;
  track(leadership.move(2n));
  elect(3n);
  await clock.advanceAsync(10_000);
  assert.deepEqual([effects, logger.lines.at(-1)], [['0 offer 2', '7050 false'], 'warn: leadership transfer failed']);
});

test('a member that stops transfers nothing unless it leads and has a successor', async () => {
  for (const [name, change, line] of [
    ['a follower', { leader: 2n }, 'info: skipped leadership transfer; local server is not leader'],
    ['the only voter', { isSoleVoter: true }, 'info: skipped leadership transfer for single voting member cluster'],
    ['a leader without a successor', { successors: [] }, 'warn: leadership transfer failed'],
  ] as const) {
    const { clock, logger, effects, state, leadership, track } = lead();
    Object.assign(state, change);
    track(leadership.transferOnShutdown());
    await clock.settleAsync();
    assert.deepEqual([effects, logger.lines], [['0 done'], [line]], name);
  }
});

test('a leader that stops tries the next successor, and waits two heartbeats after the transfer', async () => {
  const { clock, effects, state, leadership, elect, track } = lead();
  track(leadership.transferOnShutdown());
  await clock.advanceAsync(250);
  state.successors = [3n];
  await clock.advanceAsync(100);
  // A member that has stepped down knows no successors, but its transfer is still under way.
  state.successors = [];
  elect(0n);
  await clock.advanceAsync(200);
  elect(3n);
  await clock.advanceAsync(5000);
  assert.deepEqual(effects, ['0 offer 2', '300 offer 3', '750 done']);
});

test('a leader that stops gives up after two election timeouts, or when no successor is left', async () => {
  for (const [successors, endMs] of [
    [[2n], 3000],
    [[], 1100],
  ] as const) {
    const { clock, logger, effects, state, leadership, track } = lead();
    await clock.advanceAsync(1000);
    track(leadership.transferOnShutdown());
    state.successors = [...successors];
    await clock.advanceAsync(5000);
    assert.deepEqual([effects, logger.lines.length], [['1000 offer 2', `${endMs} done`], 2]);
  }
});

function recordProposals() {
  const all: { field: number; request: Uint8Array; outcome: ProposalOutcome; user: string | undefined }[] = [];
  const proposals: LeaderProposals = {
    proposeAsLeader: (field, request, outcome, identity) =>
      void all.push({ field, request, outcome, user: identity?.username }),
  };
  return { all, proposals };
}

test('an expiry counts only if it has revoked its lease, and its span ends with any result', () => {
  const { all, proposals } = recordProposals();
  const counts = { expired: 0, ended: 0 };
  const expired = { add: (count: number) => Object.assign(counts, { expired: counts.expired + count }) };
  const spans = { begin: () => ({ end: () => void counts.ended++ }) };
  revokeLeases({ proposals, expired: double(expired), spans }, [4n, 5n, 6n, 7n], {
    username: 'root',
    authRevision: 1,
  });
  assert.deepEqual(
    all.map(({ field, request, user }) => [field, etcdserverpb.LeaseRevokeRequest.decode(request).id, user]),
    [4n, 5n, 6n, 7n].map((id) => [RequestField.leaseRevoke, id, 'root']),
  );
  for (const one of all.slice(0, 2)) one.outcome.applied(double({ kind: 'lease-revoke', revision: 1 }));
  all[2]?.outcome.applied(double({ kind: 'error', symbol: 'ErrGRPCLeaseNotFound', revision: 1 }));
  all[3]?.outcome.failed('ErrGRPCTimeout');
  assert.deepEqual(counts, { expired: 2, ended: 4 });
});

test('a checkpoint resolves when it is applied, and rejects when its proposal fails', async () => {
  const { all, proposals } = recordProposals();
  const [applied, failed] = [1, 2].map((remainingTtl) => checkpointLeases(proposals, [{ id: 4n, remainingTtl }]));
  const [checkpoint] = etcdserverpb.LeaseCheckpointRequest.decode(all[1]?.request as Uint8Array).checkpoints;
  assert.deepEqual([all[1]?.field, checkpoint?.id, checkpoint?.remainingTtl], [RequestField.leaseCheckpoint, 4n, 2]);
  all[0]?.outcome.applied({ kind: 'done', revision: 1 });
  all[1]?.outcome.failed('ErrGRPCTimeout');
  await Promise.all([applied, assert.rejects(failed as Promise<void>, { code: 'member/checkpoint' })]);
});
