import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@quorate/base/testing';
import type { MetricsDetails } from '@quorate/doctor';
import { ClusterView } from '@quorate/doctor';
import { responder } from '@quorate/doctor/testing';
import { watchConnections } from './connections.ts';

type Timeline = (ms: number) => Partial<MetricsDetails>;

/**
 * Watches three members, of which m1 has the metrics of the timeline. Returns the failing connections and the duration.
 */
async function watch(timeline: Timeline, { isQuick = false, thirdStopsAtMs = Number.POSITIVE_INFINITY } = {}) {
  const clock = new ManualClock();
  const startMs = clock.nowMs();
  const elapsedMs = () => clock.nowMs() - startMs;
  const members = () => [responder(1n, timeline(elapsedMs())), responder(2n, probes()), responder(3n, probes())];
  const read = async (url: string) => {
    const member = members().find(({ endpoint }) => endpoint === url);
    return member === undefined || (member.now.id === 3n && elapsedMs() >= thirdStopsAtMs)
      ? { problem: '' }
      : member.now;
  };
  const watching = watchConnections({ clock, read }, new ClusterView(members(), []), isQuick).then(
    ({ failing }) => [failing.map(({ from, to }) => `${from}>${to}`).join(), elapsedMs()] as const,
  );
  await clock.settleAsync();
  while (clock.timerCount > 0) await clock.advanceAsync(500);
  return watching;
}

const probes = (...failing: bigint[]) => ({ probes: { advertisedUrls: ['http://p:1'], failing } });
const roundTrips = (count: number, seconds: number) => ({ roundTrips: new Map([[3n, { count, seconds }]]) });

test('members that show their probes are not watched while all is well', async () => {
  assert.deepEqual(await watch(() => probes()), ['', 0]);
});

test('a connection fails only if the failure outlasts the next probe', async () => {
  assert.deepEqual(await watch(() => probes(3n)), ['1>3', 5_000]);
  assert.deepEqual(await watch(() => ({ ...probes(), connected: [1n, 2n] })), ['1>3', 5_000]);
  assert.deepEqual(await watch((ms) => (ms < 4_000 ? probes(3n) : probes())), ['', 4_000]);
  assert.deepEqual(await watch(() => probes(3n), { thirdStopsAtMs: 1_000 }), ['', 1_000]);
});

test('the round trips of etcd show a URL that no probe has reached', async () => {
  assert.deepEqual(await watch((ms) => roundTrips(8 + Math.floor(ms / 4_900), 0.5)), ['1>3', 10_000]);
  assert.deepEqual(await watch(() => roundTrips(8, 0.5)), ['', 6_000]);
  assert.deepEqual(await watch(() => roundTrips(8, 0.5), { isQuick: true }), ['', 0]);
  const justStarted: Timeline = (ms) => (ms < 3_000 ? {} : ms < 8_000 ? roundTrips(2, 0) : roundTrips(4, 0.001));
  assert.deepEqual(await watch(justStarted), ['', 8_000]);
});
