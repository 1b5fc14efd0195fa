import {
  type Change,
  hasPrefix,
  loadTimelines,
  replay,
  Succession,
  spanOf,
  type Timeline,
} from '@quorate/backup/parts';
import { hasCode, messageOf } from '@quorate/base';
import { textField } from '@quorate/transfer';
import { exitCodes, type Invocation, SilentExit } from '../command-line/command.ts';
import { LineWriter } from '../command-line/line-writer.ts';
import { jsonLine } from '../command-line/output.ts';
import { localTime } from '../local-time.ts';
import { describeUsersChanges, noteReplaced, usersChangesText } from './histories.ts';
import { keyText, prefixOf } from './key-text.ts';
import { type Source, timelineOf, timeOf, wantsJson, withSource } from './source.ts';

/** Changes of one kind that follow each other in a revision. */
interface Entry {
  readonly revision: number;
  readonly byMs: number;
  readonly type: 'put' | 'delete';
  readonly key: Uint8Array;
  count: number;
}

/** Prints the changes of a prefix, the oldest first. */
export function log(invocation: Invocation): Promise<void> {
  const { args, flags, program } = invocation;
  const isJson = wantsJson(flags);
  const prefix = prefixOf(args[0]);
  const [onlyDeletes, showsKeys] = [flags.isOn('deletes'), flags.isOn('keys')];
  return withSource(invocation, async (source) => {
    const sinceMs = flags.isSet('since') ? timeOf(flags.text('since'), source) : 0;
    const timelines = await loadTimelines(source, timelineOf(flags));
    const out = new LineWriter(program.stdout);
    let [isComplete, isEmpty] = [true, true];
    for (const timeline of timelines) {
      let entry: Entry | undefined;
      const print = () => entry && out.line(isJson ? jsonOf(timeline, entry) : textOf(entry));
      const change = ({ record, fields, isDelete, byMs }: Change) => {
        if (byMs < sinceMs || (onlyDeletes && !isDelete) || !hasPrefix(record, fields, prefix)) return;
        const type = isDelete ? 'delete' : 'put';
        if (entry?.revision === fields.mod && entry.type === type && !showsKeys) entry.count++;
        else {
          if (entry === undefined && timelines.length > 1 && !isJson) out.line(`timeline ${timeline.id}`);
          print();
          entry = { revision: fields.mod, byMs, type, key: record.subarray(fields.keyStart, fields.keyEnd), count: 1 };
        }
      };
      // The line of the progress would mix with the output.
      const reader = program.hasTerminal ? { ...source, onProgress: () => {} } : source;
      if (!(await visitAll(reader, timeline, sinceMs, { change, afterBlock: () => out.flush() }))) isComplete = false;
      print();
      await out.flush();
      isEmpty &&= entry === undefined;
    }
    if (isEmpty) source.note('The backup has no such change.');
    const usersChanges = timelines.flatMap(describeUsersChanges).filter(({ time }) => Date.parse(time) >= sinceMs);
    for (const line of usersChangesText(usersChanges)) source.note(`The ${line}`);
    await noteReplaced(source, timelines);
    noteLimits(source, timelines, sinceMs);
    if (!isComplete) throw new SilentExit(exitCodes.failure);
  });
}

/** Tells of which times the backup knows nothing, because a key may have changed in them too. */
function noteLimits({ note }: Source, timelines: readonly Timeline[], sinceMs: number): void {
  const [first, ...later] = timelines.map((timeline) => ({ timeline, ...spanOf(timeline) }));
  if (first === undefined) return;
  const place = (revision: number, wallMs: number) => `revision ${revision} (${localTime(wallMs)})`;
  const succession = new Succession(timelines);
  let last = first;
  for (const span of later) {
    const follows = succession.predecessorsOf(span.timeline).some(({ timeline }) => timeline === last.timeline.id);
    if (follows && span.fromMs >= sinceMs) {
      const [from, to] = [place(last.lastRevision, last.untilMs), place(span.firstRevision, span.fromMs)];
      note(`Warning: a timeline ends at ${from}, and the changes from there up to ${to} are unknown.`);
    }
    if (follows || span.untilMs > last.untilMs) last = span;
  }
  note(
    `The backup begins after ${place(first.firstRevision, first.fromMs)}, and ends with ${place(last.lastRevision, last.untilMs)}.`,
  );
}

const textOf = ({ revision, byMs, type, key, count }: Entry): string =>
  `${revision}  ${localTime(byMs)}  ${type.padEnd(6)}  ${keyText(key)}${count > 1 ? ` and ${count - 1} more` : ''}`;

const jsonOf = ({ id }: Timeline, { revision, byMs, type, key, count }: Entry): string =>
  jsonLine({ timeline: id, revision, time: localTime(byMs), type, ...textField('key', key), count });

/** Visits the changes, and continues after missing and damaged segments. @returns false if there were any */
async function visitAll(source: Source, timeline: Timeline, sinceMs: number, visitor: Parameters<typeof replay>[2]) {
  // The times of the segments do not always rise, because a clock may jump.
  const first = timeline.segments.findIndex(({ untilMs }) => untilMs >= sinceMs - 60_000);
  const sinceUntilMs = timeline.segments.at(first < 0 ? -1 : Math.max(0, first - 1))?.untilMs;
  const start = timeline.segments.findIndex(({ untilMs }) => untilMs === sinceUntilMs);
  let segments = timeline.segments.slice(start).filter(({ after, last }) => last > after);
  let isComplete = true;
  const warn = (problem: string) => {
    isComplete = false;
    source.note(`Warning: ${problem}`);
  };
  while (segments.length > 0) {
    let reached = segments[0]?.after ?? 0;
    const gap = segments.findIndex(({ after, last }) => {
      if (after <= reached) reached = Math.max(reached, last);
      return after > reached;
    });
    let count = gap < 0 ? segments.length : gap;
    try {
      await replay(source, segments.slice(0, count), visitor);
      if (gap >= 0) warn(`revisions ${reached + 1} to ${segments[gap]?.after} of timeline ${timeline.id} are missing`);
    } catch (error) {
      if (!hasCode(error, 'backup/damaged')) throw error;
      warn(messageOf(error));
      count = segments.findIndex(({ name }) => name === (error as { data: string }).data) + 1;
    }
    segments = segments.slice(count);
  }
  return isComplete;
}
