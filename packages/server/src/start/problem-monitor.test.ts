import assert from 'node:assert/strict';
import { test } from 'node:test';
import { double, ManualClock } from '@quorate/base/testing';
import type { Member } from '../member/member.ts';
import { ProblemMonitor } from './problem-monitor.ts';
import { RecordedLog } from './testing/observations.ts';

const waitText = 'this member waits for a majority';

function monitor(config: object = {}) {
  const [clock, logger] = [new ManualClock(), new RecordedLog()];
  const facts = {
    leader: 1n,
    alarms: [] as string[],
    kind: 'serving' as Member['serving']['kind'],
    usedShare: 0,
    bytes: 1000,
    duringComparison() {},
  };
  const member = {
    clock,
    logger,
    config: { electionMs: 1000, ...config },
    quota: facts,
    serving: facts,
    cluster: { members: [1n, 2n].map((id) => ({ id, peerUrls: [`http://m${id}:2380`] })) },
    leader: () => facts.leader,
    alarms: () => facts.alarms,
    isConnectedTo: (id: bigint) => id === 1n,
    compareMembers: async () => {
      facts.duringComparison();
      return { evidence: undefined };
    },
  };
  const warningsAfter = async (checks: number, changes: Partial<typeof facts> = {}) => {
    Object.assign(facts, changes);
    logger.lines.length = 0;
    await clock.advanceAsync(2000 * checks);
    return logger.lines.map(({ message }) => message);
  };
  return { clock, logger, facts, warningsAfter, problems: new ProblemMonitor(double<Member>(member)) };
}

test('a member warns once after five checks without a leader, and names the members that it cannot reach', async () => {
  const { logger, warningsAfter } = monitor();
  for (let round = 0; round < 2; round++) {
    assert.deepEqual(await warningsAfter(6, { leader: 1n }), []);
    assert.deepEqual(await warningsAfter(4, { leader: 0n }), []);
    assert.deepEqual(await warningsAfter(1), [waitText]);
    assert.deepEqual(logger.fieldsOf(waitText)[0]?.['unreachable-members'], ['http://m2:2380']);
    assert.deepEqual(await warningsAfter(10), []);
  }
});

test('a member does not warn of a missing majority with the autopilot, or if the wait has just ended', async () => {
  assert.deepEqual(await monitor({ autopilot: {} }).warningsAfter(10, { leader: 0n }), []);
  for (const change of [{ leader: 2n }, { kind: 'stopping' }] as const) {
    const { facts, warningsAfter } = monitor();
    assert.deepEqual(await warningsAfter(5, { leader: 0n, duringComparison: () => Object.assign(facts, change) }), []);
  }
});

test('a member warns above 80% of its quota, and names the autopilot if nothing compacts', async () => {
  for (const config of [{}, { autopilot: {} }, { autoCompaction: {} }]) {
    const { logger, warningsAfter } = monitor(config);
    assert.deepEqual(await warningsAfter(1, { usedShare: 0.8 }), []);
    assert.deepEqual(await warningsAfter(3, { usedShare: 0.81 }), ['the database nears its quota']);
    assert.equal(
      /autopilot would compact/.test(String(logger.lines[0]?.fields.advice)),
      Object.keys(config).length === 0,
    );
  }
});

test('a member warns of each alarm when it begins, also just before a stop', async () => {
  const { clock, logger, facts, problems, warningsAfter } = monitor();
  for (let round = 0; round < 2; round++) {
    assert.deepEqual(await warningsAfter(3, { alarms: ['NOSPACE'] }), ['the alarm NOSPACE stops all puts']);
    assert.deepEqual(await warningsAfter(1, { alarms: [] }), []);
  }
  facts.alarms = ['CORRUPT'];
  problems.close();
  assert.deepEqual([logger.takeProblems(), clock.timerCount], [['the alarm CORRUPT stops all writes'], 0]);
});
