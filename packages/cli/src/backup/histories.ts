import {
  baseNameOf,
  Histories,
  loadRestores,
  periodsOf,
  type Timeline,
  usersChangesOf,
  withKeys,
  writeDatabase,
} from '@quorate/backup/parts';
import { CodedError } from '@quorate/base';
import { localTime } from '../local-time.ts';
import type { Source } from './source.ts';

/** Returns the timelines of other histories that the latest timelines have replaced, and warns of them. */
export async function noteReplaced(source: Source, timelines: readonly Timeline[]): Promise<Timeline[]> {
  const histories = new Histories(timelines, await loadRestores(source.store));
  const replaced = [...new Set(histories.latest.flatMap((one) => histories.replacedBy(one)))];
  for (const { id } of replaced)
    source.note(`Warning: the cluster of timeline ${id} was wiped or replaced, so a restore needs --timeline.`);
  return replaced;
}

/** Describes the changes of users and roles in a timeline. */
export function describeUsersChanges(timeline: Timeline) {
  return usersChangesOf(timeline).map((snapshot) => ({
    revision: snapshot.high,
    time: localTime(snapshot.timeMs),
    snapshot: baseNameOf(snapshot),
  }));
}

/** A cluster whose users change often would fill the screen. */
const shownChangesMax = 5;

/** Returns a line for each of the last changes. */
export function usersChangesText(changes: ReturnType<typeof describeUsersChanges>): string[] {
  const earlier = changes.length - shownChangesMax;
  return [
    ...(earlier > 0 ? [`users or roles changed ${earlier} more times, which "quorate backup list -w json" shows`] : []),
    ...changes
      .slice(-shownChangesMax)
      .map((one) => `users or roles changed by revision ${one.revision}, ${one.time}: --users-from=${one.snapshot}`),
  ];
}

/**
 * Restores the last state of a timeline into the file at `path`, and counts its keys.
 * @returns undefined if that would read more than `bytesMax`, or if the files cannot be read
 */
export async function countKeys(
  source: Source,
  timeline: Timeline,
  path: string,
  bytesMax: number,
): Promise<number | undefined> {
  const period = periodsOf(timeline).at(-1);
  const snapshot = period?.snapshots.at(-1);
  if (period === undefined || snapshot === undefined) return undefined;
  const files = [snapshot, ...period.segments.filter(({ last }) => last > snapshot.low)];
  if (files.reduce((sum, { bytes }) => sum + bytes, 0) > bytesMax) return undefined;
  try {
    await writeDatabase(source, { period, snapshot, revision: period.lastRevision }, path);
    return await withKeys(source, path, async (keys) => {
      let count = 0;
      for await (const page of keys.pages(new Uint8Array(0))) count += page.length;
      return count;
    });
  } catch (error) {
    if (error instanceof CodedError) return undefined;
    throw error;
  } finally {
    source.endProgress();
  }
}
