import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Descent } from '@quorate/api';
import type { CompactionPolicy } from '../config/compaction-policy.ts';
import { makeAutoCompaction } from './auto-compaction.ts';
import { MaintenanceSetup } from './testing/maintenance-setup.ts';

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;

/** Starts auto-compaction of a store whose revision grows by one each minute, from 1 or from its restore. */
function start(policy: CompactionPolicy, descent: Descent = []) {
  const setup = new MaintenanceSetup();
  const revision = () => (descent.at(-1)?.revision ?? 1) + Math.round(setup.clock.nowMs() / minuteMs);
  const compaction = makeAutoCompaction(
    { ...setup, isLeader: setup.isLeader, revision, descent: () => descent },
    policy,
  );
  compaction.start();
  return { setup, compaction };
}

test('with a retention below an hour, the first compaction runs after one retention and the next ones at that interval', async () => {
  const { setup, compaction } = start({ mode: 'periodic', retentionMs: 10 * minuteMs });
  await setup.clock.advanceAsync(10 * minuteMs - 1);
  assert.deepEqual(setup.proposed, []);
  await setup.clock.advanceAsync(1);
  assert.deepEqual(setup.proposed, ['compact 1']);
  assert.deepEqual(setup.lines, ['starting auto periodic compaction', 'completed auto periodic compaction']);
  assert.deepEqual(setup.fields[0], { revision: 1, 'compact-period': '10m0s' });
  await setup.clock.advanceAsync(20 * minuteMs);
  assert.deepEqual(setup.proposed, ['compact 1', 'compact 10', 'compact 20']);
  compaction.stop();
  assert.equal(setup.clock.timerCount, 0);
});

test('with a retention of a day, compactions run every hour once a day has passed', async () => {
  const { setup, compaction } = start({ mode: 'periodic', retentionMs: 24 * hourMs });
  await setup.clock.advanceAsync(24 * hourMs - 1);
  assert.deepEqual(setup.proposed, []);
  await setup.clock.advanceAsync(2 * hourMs + 1);
  assert.deepEqual(setup.proposed, ['compact 1', 'compact 55', 'compact 115']);
  compaction.stop();
});

test('a failed compaction is retried at the next sample, and a revision that is already compacted counts as success', async () => {
  const { setup, compaction } = start({ mode: 'periodic', retentionMs: 10 * minuteMs });
  setup.refusal = 'ErrGRPCTimeout';
  await setup.clock.advanceAsync(10 * minuteMs);
  setup.refusal = 'ErrGRPCCompacted';
  await setup.clock.advanceAsync(minuteMs);
  assert.deepEqual(setup.proposed, ['compact 1', 'compact 1']);
  assert.equal(setup.lines[1], 'warn: failed auto periodic compaction');
  assert.equal(setup.fields[1]?.['retry-interval'], '1m0s');
  assert.equal(setup.lines[3], 'completed auto periodic compaction');
  await setup.clock.advanceAsync(9 * minuteMs);
  assert.equal(setup.proposed.length, 2);
  await setup.clock.advanceAsync(minuteMs);
  assert.deepEqual(setup.proposed.slice(2), ['compact 11']);
  compaction.stop();
});

test('only the leader compacts, and a new leader knows the revision to compact to', async () => {
  for (const policy of [
    { mode: 'periodic', retentionMs: 10 * minuteMs },
    { mode: 'revision', retention: 5 },
  ] as const) {
    const { setup, compaction } = start(policy);
    setup.leads = false;
    await setup.clock.advanceAsync(25 * minuteMs - 1);
    assert.deepEqual(setup.proposed, []);
    setup.leads = true;
    await setup.clock.advanceAsync(1);
    assert.deepEqual(setup.proposed, [policy.mode === 'periodic' ? 'compact 15' : 'compact 21']);
    compaction.stop();
  }
});

test('an idle store is compacted once', async () => {
  const setup = new MaintenanceSetup();
  const deps = { ...setup, isLeader: setup.isLeader, revision: () => 9, descent: () => [] };
  const periodic = makeAutoCompaction(deps, { mode: 'periodic', retentionMs: minuteMs });
  const byCount = makeAutoCompaction(deps, { mode: 'revision', retention: 4 });
  periodic.start();
  byCount.start();
  await setup.clock.advanceAsync(hourMs);
  assert.deepEqual(setup.proposed, ['compact 9', 'compact 5']);
  periodic.stop();
  byCount.stop();
});

test('revision compaction keeps the configured number of revisions and runs every five minutes', async () => {
  const { setup, compaction } = start({ mode: 'revision', retention: 8 });
  await setup.clock.advanceAsync(5 * minuteMs);
  // At revision 6 there is nothing to compact yet.
  assert.deepEqual(setup.proposed, []);
  await setup.clock.advanceAsync(10 * minuteMs);
  assert.deepEqual(setup.proposed, ['compact 3', 'compact 8']);
  assert.deepEqual(setup.lines.slice(0, 2), [
    'starting auto revision compaction',
    'completed auto revision compaction',
  ]);
  assert.deepEqual(setup.fields[0], { revision: 3, 'revision-compaction-retention': 8 });
  setup.refusal = 'ErrGRPCTimeout';
  await setup.clock.advanceAsync(5 * minuteMs);
  assert.equal(setup.lines.at(-1), 'warn: failed auto revision compaction');
  compaction.stop();
  assert.equal(setup.clock.timerCount, 0);
});

test('both modes keep the restored history for their retention', async () => {
  const descent = [{ fromRevision: 50, revision: 3e12 }];
  for (const [policy, proposed] of [
    [{ mode: 'revision', retention: 8 }, ['compact 48', 'compact 3000000000002']],
    [{ mode: 'periodic', retentionMs: 10 * minuteMs }, ['compact 3000000000000']],
  ] as const) {
    const { setup, compaction } = start(policy, descent);
    await setup.clock.advanceAsync(10 * minuteMs);
    assert.deepEqual(setup.proposed, proposed);
    compaction.stop();
  }
});
