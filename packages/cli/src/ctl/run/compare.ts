import { bytes, type Client, type KeyValue } from '@quorate/client';
import { exitCodes, type Invocation, SilentExit } from '../../command-line/command.ts';
import { goQuote } from '../../command-line/go-text.ts';
import { keyCount, Progress } from '../../command-line/progress.ts';
import { badArguments } from '../arguments.ts';
import { connectDestination } from '../destination.ts';
import { type Session, withSession } from '../session.ts';
import { BatchWriter, summary } from '../transfer/batch-writer.ts';

/** One side of a comparison: the keys of a cluster with a prefix, at a revision. */
interface Side {
  readonly client: Client;
  readonly prefix: Buffer;
  readonly revision: number | undefined;
}

type Entry = KeyValue<Uint8Array>;

const nameOf = ({ key, keyBytes }: Entry): Buffer => Buffer.from(keyBytes ?? key);

const entriesOf = ({ client, prefix, revision }: Side): AsyncIterator<Entry> =>
  client.withValues(bytes).range({ prefix }, { revision })[Symbol.asyncIterator]();

/** Opens both sides. The second one differs from the first one by its cluster, its prefix or its revision. */
async function withSides(
  invocation: Invocation,
  run: (session: Session, from: Side, to: Side) => Promise<void>,
): Promise<void> {
  const { args, flags } = invocation;
  const [prefix = '', otherPrefix = prefix] = args;
  const endpoints = flags.text('dest-endpoints');
  const destination = endpoints === '' ? undefined : await connectDestination(invocation, endpoints);
  await withSession(invocation, async (session) => {
    const from = { client: session.client, prefix: Buffer.from(prefix), revision: flags.integer('rev') || undefined };
    const to = { client: destination ?? session.client, prefix: Buffer.from(otherPrefix), revision: undefined };
    try {
      await run(session, from, to);
    } catch (error) {
      throw error instanceof SilentExit ? error : session.failure(error);
    } finally {
      await destination?.close();
    }
  });
}

/** Prints which keys differ. It ends with code 1 if there is a difference, as `diff` does. */
export async function diff(invocation: Invocation): Promise<void> {
  if (invocation.args.length > 2) throw badArguments('diff takes a prefix and an optional prefix at the other side');
  const toRevision = invocation.flags.integer('dest-rev') || undefined;
  await withSides(invocation, async (session, from, to) => {
    const { stdout } = session.program;
    let count = 0;
    for await (const [before, after] of pairs(from, { ...to, revision: toRevision })) {
      if (before !== undefined && after !== undefined && Buffer.compare(before.value, after.value) === 0) continue;
      count++;
      const name = goQuote(nameOf((before ?? after) as Entry).subarray((before ? from : to).prefix.length));
      if (before !== undefined) stdout.write(`- ${name} ${goQuote(before.value)}\n`);
      if (after !== undefined) stdout.write(`+ ${name} ${goQuote(after.value)}\n`);
    }
    if (count > 0) throw new SilentExit(exitCodes.failure);
  });
}

/** Walks through both sides in the order of the keys behind the prefixes. */
async function* pairs(from: Side, to: Side): AsyncGenerator<[Entry | undefined, Entry | undefined]> {
  const [left, right] = [entriesOf(from), entriesOf(to)];
  const next = async (entries: AsyncIterator<Entry>): Promise<Entry | undefined> => {
    const result = await entries.next();
    return result.done === true ? undefined : result.value;
  };
  let [before, after] = [await next(left), await next(right)];
  while (before !== undefined || after !== undefined) {
    const order = orderOf(before, after, from, to);
    yield [order <= 0 ? before : undefined, order >= 0 ? after : undefined];
    if (order <= 0) before = await next(left);
    if (order >= 0) after = await next(right);
  }
}

function orderOf(before: Entry | undefined, after: Entry | undefined, from: Side, to: Side): number {
  if (before === undefined) return 1;
  if (after === undefined) return -1;
  return Buffer.compare(nameOf(before).subarray(from.prefix.length), nameOf(after).subarray(to.prefix.length));
}

/** Copies keys to another prefix or another cluster. */
export async function copy(invocation: Invocation): Promise<void> {
  const { args, flags, program } = invocation;
  if (args.length === 0 || args.length > 2)
    throw badArguments('copy takes a prefix and an optional destination prefix');
  if (args.length === 1 && flags.text('dest-endpoints') === '') {
    throw badArguments('copy needs a destination prefix or --dest-endpoints');
  }
  const isDryRun = flags.isOn('dry-run');
  await withSides(invocation, async (session, from, to) => {
    const writer = new BatchWriter(session, to.client, isDryRun);
    const progress = new Progress(program.stderr, 'copy', keyCount);
    let count = 0;
    try {
      for await (const entry of from.client
        .withValues(bytes)
        .range({ prefix: from.prefix }, { revision: from.revision })) {
        const key = Buffer.concat([to.prefix, nameOf(entry).subarray(from.prefix.length)]);
        await writer.add({ key, value: entry.value, lease: undefined });
        progress.report(++count);
      }
      await writer.flush();
    } catch (error) {
      progress.end();
      writer.reportInterruption();
      throw error;
    }
    progress.end();
    program.stdout.write(summary(writer.counts, isDryRun));
  });
}
