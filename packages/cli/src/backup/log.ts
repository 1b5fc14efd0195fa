import { type Change, hasPrefix, loadTimelines, replay, type Timeline } from '@quorate/backup/parts';
import { hasCode, messageOf } from '@quorate/base';
import { printable } from '@quorate/infrastructure';
import { textField } from '@quorate/transfer';
import { exitCodes, type Invocation, SilentExit } from '../command-line/command.ts';
import { LineWriter } from '../command-line/line-writer.ts';
import { jsonLine } from '../command-line/output.ts';
import { localTime } from '../local-time.ts';
import { type Source, timelineOf, wantsJson, withSource } from './source.ts';
import { parseMomentMs } from './times.ts';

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
  const prefix = Buffer.from(args[0] ?? '');
  const sinceMs = flags.isSet('since') ? parseMomentMs(flags.text('since'), Date.now()) : 0;
  const [onlyDeletes, showsKeys] = [flags.isOn('deletes'), flags.isOn('keys')];
  return withSource(invocation, async (source) => {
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
    if (!isComplete) throw new SilentExit(exitCodes.failure);
  });
}

const textOf = ({ revision, byMs, type, key, count }: Entry): string =>
  `${revision}  ${localTime(byMs)}  ${type.padEnd(6)}  ${printable(Buffer.from(key).toString())}${count > 1 ? ` and ${count - 1} more` : ''}`;

const jsonOf = ({ id }: Timeline, { revision, byMs, type, key, count }: Entry): string =>
  jsonLine({ timeline: id, revision, time: localTime(byMs), type, ...textField('key', key), count });

/** Visits the changes, and continues after missing and damaged segments. @returns false if there were any */
async function visitAll(source: Source, timeline: Timeline, sinceMs: number, visitor: Parameters<typeof replay>[2]) {
  const start = timeline.segments.findLastIndex(({ untilMs }) => untilMs < sinceMs - 60_000);
  const sinceUntilMs = timeline.segments[start]?.untilMs ?? 0;
  let segments = timeline.segments.filter(({ after, last, untilMs }) => last > after && untilMs >= sinceUntilMs);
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
