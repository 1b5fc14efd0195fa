import { loadUsersSpans, periodsOf, type Timeline, type UsersGap, usersGapsOf } from '@quorate/backup/parts';
import { localTime } from '../local-time.ts';
import type { Source } from './source.ts';

/** Returns the times without saved users, for each period of a timeline. */
export async function loadUsersGaps({ store }: Source, timeline: Timeline): Promise<UsersGap[][]> {
  const spans = await loadUsersSpans(store, timeline);
  return periodsOf(timeline).map((period) => usersGapsOf(period, spans));
}

export function describeUsersGap({ firstRevision, lastRevision, fromMs, untilMs, reason }: UsersGap) {
  return { firstRevision, lastRevision, from: localTime(fromMs), until: localTime(untilMs), reason };
}

export const usersGapText = (gap: ReturnType<typeof describeUsersGap>): string =>
  `revisions ${gap.firstRevision} to ${gap.lastRevision}, ${gap.from} to ${gap.until}, because ${gap.reason}`;

/** @param earlier is the number of further gaps */
export function warnOfUsersGap({ note }: Source, { id }: Timeline, gap: UsersGap, earlier = 0): void {
  const more = earlier === 0 ? '' : ` "quorate backup list" shows ${earlier} more of these times.`;
  note(`Warning: timeline ${id} may lack the users and roles of ${usersGapText(describeUsersGap(gap))}.${more}`);
}
