import { KeyValueFields } from '@quorate/state-machine';
import type { Stretch } from '../catalog/stretches.ts';
import { type Probe, readRecords } from '../format/records.ts';
import type { ReadDeps } from './contract.ts';
import { readSegments } from './read-segments.ts';

/** The longest time of a probe. */
const probeMsMax = 5_000;

export interface FoundTime {
  /** The last revision that is known to be no later than the time. */
  readonly revision: number;
  /** The cluster is known to have had no later revision until then. */
  readonly untilMs: number;
  /** The first probe that has seen a later revision. */
  readonly next: Probe | undefined;
}

/** Reads the times in the segments around a time, which must not be before the stretch. */
export async function findTime(deps: ReadDeps, stretch: Stretch, timeMs: number): Promise<FoundTime> {
  const byTime = stretch.segments.toSorted((a, b) => a.untilMs - b.untilMs || a.after - b.after);
  const earlier = byTime.findLast(({ untilMs }) => untilMs <= timeMs - probeMsMax);
  const start = earlier === undefined ? 0 : byTime.findIndex(({ untilMs }) => untilMs === earlier.untilMs);
  const end = byTime.findIndex(({ untilMs }) => untilMs >= timeMs);
  const snapshots = stretch.snapshots.filter((snapshot) => snapshot.timeMs <= timeMs);
  const probes = snapshots.map(({ high, timeMs: ms }): Probe => ({ revision: high, byMs: ms, untilMs: ms }));
  const fields = new KeyValueFields();
  let revision = earlier === undefined ? 0 : (byTime[start]?.after ?? 0);
  let byMs = Infinity;
  for await (const { blocks } of readSegments(deps, byTime.slice(start, end < 0 ? undefined : end + 1))) {
    for await (const block of blocks) {
      readRecords(block, {
        time: (ms) => {
          byMs = ms;
        },
        change: (record) => {
          if (byMs <= timeMs) revision = Math.max(revision, fields.read(record).mod);
        },
        probe: (probe) => probes.push(probe),
      });
    }
  }
  for (const probe of probes) if (probe.byMs <= timeMs) revision = Math.max(revision, probe.revision);
  const untilMs = probes.reduce((ms, probe) => (probe.revision <= revision ? Math.max(ms, probe.untilMs) : ms), 0);
  return { revision, untilMs, next: probes.find((probe) => probe.revision > revision) };
}
