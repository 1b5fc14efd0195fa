import assert from 'node:assert/strict';
import { test } from 'node:test';
import { noMetrics } from '@quorate/base';
import { double, ManualClock } from '@quorate/base/testing';
import type { NodeContext } from './node-context.ts';
import { StreamSnapshots, type StreamSnapshotsDeps } from './stream-snapshots.ts';

const mebibyte = 1024 * 1024;

test('a large state is not written in the first five seconds, unless the log is very long', async () => {
  for (const [name, stateMiB, logMiB, isDueAtOnce] of [
    ['a large state', 1_000, 200, false],
    ['a large state with a very long log', 1_000, 600, true],
    ['a small state', 100, 200, true],
  ] as const) {
    const clock = new ManualClock();
    const context = double<NodeContext>({ deps: { clock }, metrics: noMetrics, settings: {} });
    const state = { cluster: { position: 9 }, lastSnapshot: { position: 1, bytes: stateMiB * mebibyte } };
    const policy = new StreamSnapshots(context, { state } as StreamSnapshotsDeps);
    assert.equal(policy.isDue(8, logMiB * mebibyte), isDueAtOnce, name);
    await clock.advanceAsync(5_000);
    assert.ok(policy.isDue(8, logMiB * mebibyte), name);
  }
});
