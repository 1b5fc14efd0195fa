import {
  encodeBase64,
  loadLimits,
  loadMethods,
  type SizeEntry,
  type Sizes,
  type SizesResponse,
  services,
} from '@quorate/api';
import { humanBytes } from '@quorate/base';
import { textField } from '@quorate/transfer';
import { badArguments, badUsage } from '../../command-line/arguments.ts';
import { badFeature, type Invocation } from '../../command-line/command.ts';
import type { FlagValues } from '../../command-line/flag.ts';
import { shownName } from '../../command-line/go-text.ts';
import { jsonLine } from '../../command-line/output.ts';
import { Progress } from '../../command-line/progress.ts';
import { alignColumns, type Table } from '../../command-line/table.ts';
import { bytesOf } from '../../command-line/words.ts';
import { isUnknownMethod, LoadCaller } from '../load-caller.ts';
import { type Session, withSession } from '../session.ts';

/** A member may read the history of millions of keys. */
const defaultTimeoutMs = 600_000;

/** Prints the number of keys, their size and the size of their history, for the largest prefixes. */
export async function du(invocation: Invocation): Promise<void> {
  const { args, flags, program } = invocation;
  if (args.length > 1) throw badUsage('du takes one prefix');
  const separator = flags.text('separator');
  if (separator === '') throw badArguments('the separator is empty');
  const prefix = bytesOf(args[0] ?? '');
  const request = {
    prefix: encodeBase64(prefix),
    separator,
    depth: integerUpTo(flags, 'depth', loadLimits.depthMax),
    limit: integerUpTo(flags, 'limit', loadLimits.entriesMax),
  };
  await withSession(invocation, async (session) => {
    // A dead endpoint fails after the usual timeout.
    await session.call(services.Maintenance.methods.Status, {});
    const timeoutMs = flags.isSet('command-timeout') ? session.timeoutMs : defaultTimeoutMs;
    const call = new LoadCaller(session).call(loadMethods.Sizes, request, { timeoutMs });
    try {
      print(session, prefix, await new Progress(program.stderr, 'du').during(call));
    } catch (error) {
      if (!isUnknownMethod(error)) throw error;
      const advice = 'For etcd, "quorate ctl doctor" estimates the largest prefixes.';
      throw badFeature(`du needs a member that runs this release of Quorate. ${advice}`);
    }
  });
}

function integerUpTo(flags: FlagValues, name: string, max: number): number {
  const value = flags.integer(name);
  if (value < 1 || value > max) throw badArguments(`--${name} must be from 1 to ${max}`);
  return value;
}

function print(session: Session, prefix: Buffer, { revision, total, entries, omitted }: SizesResponse): void {
  const sorted = largestFirst(entries, 1).map(({ key, ...entry }) => ({ ...entry, key: Buffer.from(key, 'base64') }));
  const cells = ({ keys, liveBytes, historyRecords, historyBytes }: Sizes, name: string) => [
    String(keys),
    humanBytes(liveBytes),
    humanBytes(historyBytes),
    String(historyRecords),
    name,
  ];
  const totalName = prefix.length === 0 ? '(all keys)' : shownName(prefix);
  const table = (indent: string): Table => ({
    columns: ['KEYS', 'LIVE', 'HISTORY', 'OLD VERSIONS', 'PREFIX'],
    rows: [cells(total, totalName), ...sorted.map((one) => cells(one, indent.repeat(one.depth) + shownName(one.key)))],
  });
  session.print({
    simple: (out) => {
      for (const line of alignColumns(table('  '), ['PREFIX'])) out.line(line);
      if (omitted > 0) out.line(`Smaller prefixes and keys that are left out: ${omitted}. --limit shows more.`);
    },
    table: () => table(''),
    json: () => {
      const named = sorted.map(({ key, isFolder, ...sizes }) => ({
        ...textField(isFolder ? 'prefix' : 'key', key),
        ...sizes,
      }));
      return jsonLine({ revision, total, entries: named, omitted });
    },
  });
}

/** Sorts the entries at this depth by size. The content of each folder follows the folder, before and after. */
function largestFirst(entries: readonly SizeEntry[], depth: number): SizeEntry[] {
  const groups: { readonly head: SizeEntry; readonly content: SizeEntry[] }[] = [];
  for (const entry of entries) {
    if (entry.depth === depth) groups.push({ head: entry, content: [] });
    else groups.at(-1)?.content.push(entry);
  }
  return groups
    .sort(({ head: a }, { head: b }) => b.liveBytes + b.historyBytes - a.liveBytes - a.historyBytes)
    .flatMap(({ head, content }) => [head, ...largestFirst(content, depth + 1)]);
}
