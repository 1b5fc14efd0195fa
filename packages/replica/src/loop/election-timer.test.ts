import assert from 'node:assert/strict';
import { test } from 'node:test';
import { double } from '@quorate/base/testing';
import type { RawNode } from '@quorate/raft';
import { Candidacy } from './candidacy.ts';
import { ElectionTimer } from './election-timer.ts';

function setUp() {
  const raft = { ticks: 0, electionElapsed: 0, electionTimeout: 10 };
  const flags = { hasQuorum: true, mayCampaign: true, yields: false };
  const role = { leader: 0n, term: 0, reachesQuorum: () => flags.hasQuorum };
  const node = double<RawNode>({
    tick: () => raft.ticks++,
    tickQuiesced: () => raft.electionElapsed++,
    inspect: () => raft,
    forgetLeader: () => Object.assign(role, { leader: 0n }),
  });
  const candidacy = { mayCampaign: () => flags.mayCampaign, yieldsToOthers: () => flags.yields };
  const timer = new ElectionTimer({ node, role, candidacy }, { heartbeatMs: 10, electionMs: 100 });
  /** Returns the ticks that raft gets in 16 intervals. */
  const ticksIn = (term: number, nowMs = 0, syncMs = 0) => {
    [role.term, raft.ticks] = [term, 0];
    for (let i = 0; i < 16; i++) timer.tick(nowMs, syncMs);
    return raft.ticks;
  };
  return { timer, raft, role, flags, ticksIn };
}

test('repeated elections of a connected quorum slow the timer down up to eight times, until there is a leader', () => {
  const { ticksIn, role, flags } = setUp();
  assert.deepEqual(
    [1, 2, 3, 4, 5, 6].map((term) => ticksIn(term)),
    [16, 16, 8, 4, 2, 2],
  );
  role.leader = 2n;
  assert.equal(ticksIn(7), 16);
  [role.leader, flags.hasQuorum] = [0n, false];
  assert.deepEqual(
    [8, 9, 10].map((term) => ticksIn(term)),
    [16, 16, 16],
  );
});

test('the timer waits for a slow sync, and in an election also for two such syncs of the others', () => {
  const { ticksIn, timer } = setUp();
  timer.synced(0, 50);
  assert.deepEqual([ticksIn(1, 0, 10), ticksIn(1, 0, 11)], [16, 0]);
  assert.deepEqual([ticksIn(2, 99), ticksIn(2, 100)], [0, 16]);
  timer.synced(200, 10);
  assert.equal(ticksIn(2, 200), 16);
  timer.synced(200, 5_000);
  assert.deepEqual([ticksIn(2, 1_199), ticksIn(2, 1_200)], [0, 16]);
});

test('a member that does not campaign still forgets a silent leader after an election timeout', () => {
  for (const obstacle of [{ mayCampaign: false }, { yields: true }]) {
    const { ticksIn, role, flags, raft } = setUp();
    Object.assign(flags, obstacle);
    role.leader = 2n;
    assert.deepEqual([ticksIn(1), role.leader, raft.electionElapsed], [0, 0n, 10]);
  }
});

test('a member waits one election timeout with the priority 0, five if it is unfit, and for good without its log', () => {
  const now = { ms: 1_000, leaderlessMs: undefined as number | undefined, isRestoring: false };
  const clock = { nowMs: () => now.ms };
  const deps = {
    clock,
    campaignsLast: () => true,
    isRestoring: () => now.isRestoring,
    leaderlessSinceMs: () => now.leaderlessMs,
  };
  const candidacy = new Candidacy(deps, 100);
  const at = (ms: number) => {
    now.ms = ms;
    return candidacy;
  };
  candidacy.setObstacle('stopping', true);
  assert.deepEqual([candidacy.yieldsToOthers(), candidacy.mayCampaign()], [true, false]);
  candidacy.voteRequested(true);
  at(1_050).voteRequested(false);
  assert.deepEqual([at(1_099).yieldsToOthers(), at(1_100).yieldsToOthers()], [false, true]);
  now.leaderlessMs = 2_000;
  assert.deepEqual([at(2_099).yieldsToOthers(), at(2_100).yieldsToOthers()], [true, false]);
  assert.deepEqual([at(2_499).mayCampaign(), at(2_500).mayCampaign()], [false, true]);
  now.isRestoring = true;
  assert.equal(candidacy.mayCampaign(), false);
  now.isRestoring = false;
  candidacy.setObstacle('incomplete-log', true);
  assert.equal(candidacy.mayCampaign(), false);
});
