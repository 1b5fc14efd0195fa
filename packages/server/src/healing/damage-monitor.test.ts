import assert from 'node:assert/strict';
import { test } from 'node:test';
import { noMetrics, silentLogger } from '@quorate/base';
import { double, ManualClock } from '@quorate/base/testing';
import type { MvccStore } from '@quorate/state-machine';
import { ServingState } from '../contracts/serving-state.ts';
import { DamageMonitor } from './damage-monitor.ts';

/** Returns a monitor that has found a damaged page, and the facts that it asks for. */
async function findDamage(given: {
  canRepair?: boolean;
  canBeReplaced?: boolean;
  hasMajority?: boolean;
  hasBit?: boolean;
}) {
  const facts = { canRepair: false, canBeReplaced: false, hasMajority: true, isFollowing: false, ...given };
  const [clock, serving, events] = [new ManualClock(), new ServingState(silentLogger), new Set<string>()];
  const scrub = async (_id: number, _skips: boolean, restoresBits: boolean) => {
    if (restoresBits && given.hasBit) protection.damagedPages = [];
    return {};
  };
  const protection = { damagedPages: [7], holdKeptCommits() {}, scrub, findHoles: () => Promise.reject() };
  const store = double<MvccStore>({ backend: { protection, commit: async () => events.add('commit') } });
  const monitor = new DamageMonitor(
    {
      clock,
      logger: silentLogger,
      metrics: noMetrics,
      serving,
      store: () => store,
      mayRestart: async () => true,
      predictRepair: async () => (facts.canRepair ? 'heal' : facts.canBeReplaced ? 'replace' : 'give-up'),
      hasWorkingMajority: () => facts.hasMajority,
      isFollowing: () => facts.isFollowing,
      avoidLeadership: (avoids) => events.add(avoids ? 'hand over' : 'lead'),
      restart: () => events.add('restart'),
    },
    1000,
  );
  monitor.found(new Error('page 7'));
  const after = async (timeMs: number) => {
    await clock.advanceAsync(timeMs);
    return [[...events].join(), serving.keepsDamage];
  };
  return { facts, protection, after };
}

test('a member commits before it starts again to heal', async () => {
  const { after } = await findDamage({ canRepair: true });
  assert.deepEqual(await after(2000), ['commit,restart', false]);
});

test('a member leaves for its replacement only as a follower, and only while the others have a majority', async () => {
  const { facts, after } = await findDamage({ canBeReplaced: true });
  assert.deepEqual(await after(2000), ['commit,hand over', false]);
  Object.assign(facts, { isFollowing: true, hasMajority: false });
  assert.deepEqual(await after(2000), ['commit,hand over', true]);
  facts.hasMajority = true;
  assert.equal((await after(2000))[0], 'commit,hand over,restart');
});

test('a member restores a flipped bit only if it cannot get a copy', async () => {
  assert.deepEqual(await (await findDamage({ hasBit: true, canRepair: true })).after(2000), ['commit,restart', false]);
  const { facts, protection, after } = await findDamage({ hasBit: true, canBeReplaced: true });
  assert.deepEqual([await after(2000), protection.damagedPages], [['commit,hand over', false], [7]]);
  facts.hasMajority = false;
  assert.deepEqual([await after(2000), protection.damagedPages], [['commit,hand over,lead', false], []]);
});

test('a member that nothing can repair keeps running, and asks again after ten minutes', async () => {
  const { facts, after } = await findDamage({});
  await after(2000);
  Object.assign(facts, { isFollowing: true, canBeReplaced: true });
  assert.deepEqual(await after(590_000), ['commit,hand over', true]);
  assert.equal((await after(20_000))[0], 'commit,hand over,restart');
});

test('a member may lead again when its damaged page is gone', async () => {
  const { protection, after } = await findDamage({});
  await after(2000);
  protection.damagedPages = [];
  assert.deepEqual(await after(2000), ['commit,hand over,lead', false]);
});
