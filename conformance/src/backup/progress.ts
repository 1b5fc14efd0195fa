import type { BackupJob } from '@quorate/bench/backup-job';
import { waitUntil } from '@quorate/harness';
import { type Machine, TIMEOUT_MS } from '../autopilot/machine.ts';
import { write } from './requests.ts';
import type { Target } from './target.ts';

/** With this flag the snapshots of a job show that time passes. */
export const frequentSnapshots = '--snapshot-interval=1s';
/** The job needs at most 5 seconds to notice a reason for a snapshot. */
export const reactionTimeoutMs = 30_000;

export interface Saved {
  readonly timeline: string;
  readonly revision: number;
  readonly value: string;
}

/** Writes a value, and waits until the job has saved it. */
export async function save(job: BackupJob, machine: Machine, value: string): Promise<Saved> {
  const revision = await write(machine, value);
  const { timeline } = await job.whenSaved(revision, TIMEOUT_MS);
  return { timeline, revision, value };
}

/** Waits until the job has left a timeline, and its new one can be restored. */
export async function nextTimeline(job: BackupJob, old: string): Promise<string> {
  const health = await job.waitFor(
    `a timeline after ${old}`,
    ({ timeline, savedRevision }) => timeline !== old && savedRevision > 0,
    reactionTimeoutMs,
  );
  return health.timeline;
}

/** Waits for snapshots that the timeline does not have yet. */
export function moreSnapshots(
  target: Target,
  timeline: string,
  count = 1,
  known = target.snapshots(timeline),
): Promise<void> {
  const added = new Set<string>();
  return waitUntil(`${count} more snapshot(s)`, reactionTimeoutMs, () => {
    for (const path of target.snapshots(timeline)) if (!known.includes(path)) added.add(path);
    return added.size >= count;
  });
}

/** Saves three values with a snapshot after each but the last. The job needs {@link frequentSnapshots}. */
export async function saveThree(target: Target, job: BackupJob, machine: Machine): Promise<[Saved, Saved, Saved]> {
  const first = await save(job, machine, 'first');
  await moreSnapshots(target, first.timeline);
  const second = await save(job, machine, 'second');
  await moreSnapshots(target, first.timeline);
  return [first, second, await save(job, machine, 'third')];
}

/** Returns the entries of the log that contain a text. */
export function logEntries({ log }: BackupJob, text: string): Record<string, unknown>[] {
  const lines = (log.match(/^\{.*(?=\n)/gm) ?? []).filter((line) => line.includes(text));
  return lines.map((line) => JSON.parse(line) as Record<string, unknown>);
}
