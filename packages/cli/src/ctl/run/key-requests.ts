import { etcdserverpb, type KeyRange, prefixRangeEnd, services } from '@quorate/api';
import { sleep } from '@quorate/base/node';
import { badArguments, badUsage, leaseId } from '../../command-line/arguments.ts';
import { badFeature, type Program } from '../../command-line/command.ts';
import type { FlagValues } from '../../command-line/flag.ts';
import { announceInput } from '../../command-line/tell-person.ts';
import { bytesOf } from '../../command-line/words.ts';

/** The requests of `get`, `put` and `del`, for the commands themselves and for the lines of `txn`. */

const { Range, Put, DeleteRange } = services.KV.methods;
const { SortOrder, SortTarget } = etcdserverpb;

const openEnd = Buffer.from([0]);

/** Returns the keys that the arguments and the flags `--prefix` and `--from-key` select. */
function selectedKeys(args: readonly string[], flags: FlagValues): KeyRange {
  const [isPrefix, isFromKey] = [flags.isOn('prefix'), flags.isOn('from-key')];
  const [first = '', end] = args;
  if (end !== undefined && (isPrefix || isFromKey)) {
    throw badUsage('too many arguments, only accept one argument when `--prefix` or `--from-key` is set');
  }
  const key = bytesOf(first);
  if (!isPrefix && !isFromKey) return { key, rangeEnd: bytesOf(end ?? '') };
  if (key.length === 0) return { key: openEnd, rangeEnd: openEnd };
  return { key, rangeEnd: isPrefix ? prefixRangeEnd(key) : openEnd };
}

function rejectBoth(flags: FlagValues, one: string, other: string): void {
  if (!flags.isOn(one) || !flags.isOn(other)) return;
  throw badArguments(`\`--${one}\` and \`--${other}\` cannot be set at the same time, choose one`);
}

/** @throws ExitError for an unknown consistency */
export function isSerializable(flags: FlagValues): boolean {
  const text = flags.text('consistency');
  if (text === 's' || text === 'l') return text === 's';
  throw badFeature(`unknown consistency flag ${JSON.stringify(text)}`, 'ctl/consistency');
}

const orders: Readonly<Record<string, number>> = {
  '': SortOrder.NONE,
  ASCEND: SortOrder.ASCEND,
  DESCEND: SortOrder.DESCEND,
};
const targets: Readonly<Record<string, number>> = {
  '': SortTarget.KEY,
  CREATE: SortTarget.CREATE,
  KEY: SortTarget.KEY,
  MODIFY: SortTarget.MOD,
  VALUE: SortTarget.VALUE,
  VERSION: SortTarget.VERSION,
};

function choice(numbers: Readonly<Record<string, number>>, text: string, what: 'order' | 'target'): number {
  const number = numbers[text.toUpperCase()];
  if (number === undefined) throw badFeature(`bad sort ${what} ${text}`, `ctl/sort-${what}`);
  return number;
}

export function rangeRequest(args: readonly string[], flags: FlagValues): etcdserverpb.RangeRequest {
  if (args.length === 0) {
    throw badUsage('get command needs one argument as key and an optional argument as range_end');
  }
  rejectBoth(flags, 'prefix', 'from-key');
  rejectBoth(flags, 'keys-only', 'count-only');
  const serializable = isSerializable(flags);
  const range = selectedKeys(args, flags);
  const order = choice(orders, flags.text('order'), 'order');
  const sortTarget = choice(targets, flags.text('sort-by'), 'target');
  // With the order NONE, etcd applies the limit before it sorts. With ASCEND, it reads all keys even for their own
  // order.
  const ascending = sortTarget === SortTarget.KEY ? SortOrder.NONE : SortOrder.ASCEND;
  const limit = (name: string): number => Math.max(0, flags.integer(name));
  const request = Range.request.create({
    ...range,
    limit: flags.integer('limit'),
    revision: limit('rev'),
    serializable,
    sortOrder: order === SortOrder.DESCEND ? order : ascending,
    sortTarget,
    keysOnly: flags.isOn('keys-only'),
    countOnly: flags.isOn('count-only'),
    minCreateRevision: limit('min-create-rev'),
    maxCreateRevision: limit('max-create-rev'),
    minModRevision: limit('min-mod-rev'),
    maxModRevision: limit('max-mod-rev'),
  });
  checkLimits('CreateRev', request.minCreateRevision, request.maxCreateRevision);
  checkLimits('ModRev', request.minModRevision, request.maxModRevision);
  return request;
}

function checkLimits(name: string, min: number, max: number): void {
  if (max === 0 || min <= max) return;
  throw badFeature(`getMin${name}(=${min}) > getMax${name}(=${max})`);
}

const putArguments = 'put command needs 1 argument and input from stdin or 2 arguments';

/** Without a value among the arguments it reads the whole input. */
export async function putRequest(
  program: Program,
  args: readonly string[],
  flags: FlagValues,
): Promise<etcdserverpb.PutRequest> {
  const [key, value] = args;
  if (key === undefined) throw badUsage(putArguments);
  const ignoreValue = flags.isOn('ignore-value');
  if (ignoreValue && value !== undefined) {
    throw badUsage("put command needs only 1 argument when 'ignore-value' is set");
  }
  return Put.request.create({
    key: bytesOf(key),
    value: ignoreValue ? undefined : value === undefined ? await readInput(program) : bytesOf(value),
    lease: leaseId(flags.text('lease'), 'lease ID'),
    prevKv: flags.isOn('prev-kv'),
    ignoreValue,
    ignoreLease: flags.isOn('ignore-lease'),
  });
}

async function readInput(program: Program): Promise<Buffer> {
  announceInput(program, 'Type the value, and end with Ctrl-D.');
  const chunks: Buffer[] = [];
  for await (const chunk of program.stdin) chunks.push(Buffer.from(chunk as Uint8Array));
  if (chunks.length === 0) throw badUsage(putArguments);
  return Buffer.concat(chunks);
}

export function deleteRequest(args: readonly string[], flags: FlagValues): etcdserverpb.DeleteRangeRequest {
  if (args.length === 0 || args.length > 2) {
    throw badUsage('del command needs one argument as key and an optional argument as range_end');
  }
  rejectBoth(flags, 'prefix', 'from-key');
  return DeleteRange.request.create({ ...selectedKeys(args, flags), prevKv: flags.isOn('prev-kv') });
}

const rangeWarningMs = 2_000;

/**
 * Two arguments without `--range` may be meant as two keys.
 * @param onlyWarns a person gets two seconds to stop the deletion, which etcd's tests demand of `etcdctl del`
 */
export async function confirmRange({ stderr }: Program, args: readonly string[], flags: FlagValues, onlyWarns = false) {
  if (args.length !== 2 || flags.isOn('range')) return;
  const [first, end] = args.map((key) => JSON.stringify(key));
  if (!onlyWarns)
    throw badArguments(`del would delete all keys from ${first} up to ${end}; add --range, or run del for each key`);
  stderr.write(
    `Warning: Keys between ${first} and ${end} will be deleted. Please interrupt the command within next 2 seconds to cancel. You can provide \`--range\` flag to avoid the delay.\n`,
  );
  await sleep(rangeWarningMs);
}
