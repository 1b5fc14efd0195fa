import {
  gapsOf,
  loadTimelines,
  lostFilesOf,
  type Period,
  periodsOf,
  Succession,
  stretchesOf,
  type Timeline,
  type UsersGap,
} from '@quorate/backup/parts';
import { humanBytes } from '@quorate/base';
import { formatDuration } from '@quorate/text-formats';
import type { Invocation } from '../command-line/command.ts';
import { localTime } from '../local-time.ts';
import { countKeys, describeUsersChanges, noteReplaced, usersChangesText } from './histories.ts';
import { type Source, timelineOf, wantsJson, withSource, withTemporaryFile } from './source.ts';
import { durationOf } from './times.ts';
import { describeUsersGap, loadUsersGaps, usersGapText, warnOfUsersGap } from './users-gaps.ts';

/** An idle job writes more often than this. */
const silenceMs = 30_000;
/** Without `--count-keys`, the command downloads at most this size of a timeline to count its keys. */
const countedBytesMax = 64 * 1024 * 1024;

/** Prints the periods that can be restored, and the revisions between them that cannot. */
export function list(invocation: Invocation): Promise<void> {
  const { flags, program } = invocation;
  const isJson = wantsJson(flags);
  const warnAgeMs = durationOf(flags, 'warn-age', { allowsZero: true });
  return withSource(invocation, async (source) => {
    const { timelines: all, latest } = new Succession(await loadTimelines(source, timelineOf(flags)));
    const usersGaps = await Promise.all(all.map((timeline) => loadUsersGaps(source, timeline)));
    const replaced = await noteReplaced(source, all);
    const candidates = [...replaced, ...latest];
    const isAsked = flags.isOn('count-keys');
    const counted = isAsked ? all : candidates.length > 1 ? candidates : [];
    const keys = new Map<Timeline, number | undefined>();
    for (const timeline of counted) {
      await withTemporaryFile(flags, async (path) => {
        keys.set(timeline, await countKeys(source, timeline, path, isAsked ? Infinity : countedBytesMax));
      });
    }
    const timelines = all.map((timeline, i) => {
      const periods = periodsOf(timeline);
      const [gaps, lost] = [gapsOf(timeline, periods), lostFilesOf(timeline, periods)];
      const untilMs = Math.max(...periods.map((period) => period.untilMs));
      const lastGap = usersGaps[i]?.at(-1)?.at(-1);
      if (lastGap?.isOpen && latest.includes(timeline)) warnOfUsersGap(source, timeline, lastGap);
      const described = periods.map((period, j) => describe(period, usersGaps[i]?.[j] ?? []));
      const { id, clusterId } = timeline;
      const summary = {
        id,
        clusterId,
        keys: keys.get(timeline),
        isReplaced: replaced.includes(timeline),
        usersChanges: describeUsersChanges(timeline),
      };
      return { summary, periods: described, gaps, lost, untilMs };
    });
    if (latest.length > 1) {
      source.note(
        `Warning: these timelines overlap, so a restore needs --timeline: ${latest.map(({ id }) => id).join(', ')}`,
      );
    }
    const newestMs = Math.max(...timelines.map(({ untilMs }) => untilMs));
    // A single timeline may have ended long ago, while the job continues another one.
    if (warnAgeMs > 0 && !flags.isSet('timeline')) warnOfAge(source, newestMs, warnAgeMs);
    if (isJson) {
      const [periods, gaps, lost] = (['periods', 'gaps', 'lost'] as const).map((key) =>
        timelines.flatMap((one): object[] => one[key]),
      );
      const summaries = timelines.map(({ summary }) => summary);
      program.stdout.write(
        `${JSON.stringify({ periods, gaps, lost, latest: latest.map(({ id }) => id), timelines: summaries })}\n`,
      );
      return;
    }
    for (const { summary, periods, gaps, lost } of timelines) {
      const entries = [...periods, ...gaps].sort((a, b) => a.firstRevision - b.firstRevision);
      const lines = entries.map((entry) => {
        const revisions = `  revisions ${entry.firstRevision} to ${entry.lastRevision}`;
        if (!('from' in entry)) return `${revisions} cannot be restored: ${entry.problem}\n`;
        const { from, until, snapshots, bytes, encrypted, withoutTimes, withoutUsers } = entry;
        const files = `${snapshots} snapshot${snapshots === 1 ? '' : 's'}, ${humanBytes(bytes)}${encrypted ? ', encrypted' : ''}`;
        const notes = [
          ...withoutTimes.map((gap) => `    only by revision: ${gap.from} to ${gap.until}\n`),
          ...withoutUsers.map((gap) => `    without saved users and roles: ${usersGapText(gap)}\n`),
        ];
        return `${revisions}, ${from} to ${until} (${files})\n${notes.join('')}`;
      });
      const losses = lost.map(({ firstRevision, problem }) => `  at revision ${firstRevision}, ${problem}\n`);
      const { id, clusterId, keys: count, isReplaced, usersChanges } = summary;
      const end = count === undefined ? '' : `, with ${count} key${count === 1 ? '' : 's'} at the end`;
      const cluster = `  cluster ${clusterId}${end}${isReplaced ? ', wiped or replaced afterwards' : ''}\n`;
      const users = usersChangesText(usersChanges).map((line) => `  ${line}\n`);
      program.stdout.write(`timeline ${id}\n${[...lines, ...losses, cluster, ...users].join('')}`);
    }
  });
}

function warnOfAge({ note }: Source, newestMs: number, warnAgeMs: number): void {
  const ageMs = Date.now() - newestMs;
  if (ageMs < -warnAgeMs) {
    note(
      `Warning: the age of the newest backup is unknown, because its time ${localTime(newestMs)} is in the future. Check the clocks of this machine and of the backup job.`,
    );
  }
  if (!Number.isFinite(ageMs) || ageMs <= warnAgeMs) return;
  const age = formatDuration(Math.ceil(ageMs / 1_000) * 1_000);
  note(
    `Warning: the newest backup is ${age} old. Changes after ${localTime(newestMs)} cannot be restored. Check that "quorate backup run" runs and reaches the cluster.`,
  );
}

function describe(period: Period, usersGaps: readonly UsersGap[]) {
  const { timeline, firstRevision, lastRevision, snapshots, segments } = period;
  return {
    timeline: timeline.id,
    clusterId: timeline.clusterId,
    firstRevision,
    lastRevision,
    from: localTime(period.fromMs),
    until: localTime(period.untilMs),
    snapshots: snapshots.length,
    bytes: [...snapshots, ...segments].reduce((sum, { bytes }) => sum + bytes, 0),
    encrypted: snapshots.some(({ isEncrypted }) => isEncrypted),
    withoutTimes: timesWithoutJob(period),
    withoutUsers: usersGaps.map(describeUsersGap),
  };
}

/** Returns the longer times in which no job saw the cluster while it may have changed. */
function timesWithoutJob(period: Period): { readonly from: string; readonly until: string }[] {
  const gaps: { from: string; until: string }[] = [];
  let seen = { untilMs: period.fromMs, last: 0 };
  for (const stretch of stretchesOf(period)) {
    for (const { fromMs, untilMs, last } of stretch.segments) {
      if (last <= seen.last && untilMs <= seen.untilMs) continue;
      if (fromMs - seen.untilMs > silenceMs && last > seen.last && last > period.firstRevision) {
        gaps.push({ from: localTime(seen.untilMs), until: localTime(fromMs) });
      }
      // A job that catches up has no new times.
      if (untilMs !== seen.untilMs) seen = { untilMs, last };
    }
  }
  return gaps;
}
