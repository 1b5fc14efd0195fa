import { type etcdserverpb, type KeyRange, prefixRangeEnd, services } from '@quorate/api';
import { PermissionDeniedError } from '@quorate/client';
import { textField } from '@quorate/transfer';
import { badArguments, badUsage } from '../../command-line/arguments.ts';
import type { Invocation } from '../../command-line/command.ts';
import { shownName } from '../../command-line/go-text.ts';
import { LineWriter } from '../../command-line/line-writer.ts';
import { jsonLine } from '../../command-line/output.ts';
import { tellPerson } from '../../command-line/tell-person.ts';
import { readableRanges, within } from '../readable-ranges.ts';
import { type Session, withSession } from '../session.ts';

const { Range } = services.KV.methods;
/** A page is long where most keys are printed, and short where most of them are in folders. */
const pageKeysMin = 16;
const pageKeysMax = 10_000;
const zeroByte = Buffer.from([0]);

const rangeOf = (prefix: Buffer): KeyRange => ({
  key: prefix.length === 0 ? zeroByte : prefix,
  rangeEnd: prefixRangeEnd(prefix),
});

/** Prints keys as a tree. It reads a few keys of each folder, and lets the server count the others. */
export async function ls(invocation: Invocation): Promise<void> {
  const { args, flags } = invocation;
  if (args.length > 1) throw badUsage('ls takes one prefix');
  const separator = Buffer.from(flags.text('separator'));
  if (separator.length === 0) throw badArguments('the separator is empty');
  await withSession(invocation, async (session) => {
    const prefix = Buffer.from(args[0] ?? '');
    const ranges = await permittedParts(session, rangeOf(prefix));
    await new Tree(session, { ranges, separator, depth: flags.integer('depth') }).print(prefix, 0);
  });
}

/** Returns the range itself if the user may read all of it, or else the parts that the user's roles allow. */
async function permittedParts(session: Session, range: KeyRange): Promise<KeyRange[]> {
  const isExpected = (error: unknown): boolean => error instanceof PermissionDeniedError;
  try {
    const request = Range.request.create({ ...range, countOnly: true });
    const { count } = await session.tryCall(session.client, Range, request, { isExpected });
    if (count === 0) tellPerson(session.program, 'No key was found.');
    return [range];
  } catch (error) {
    if (!isExpected(error)) throw error;
  }
  const parts = within(await readableRanges(session), range);
  // Reading the range then fails with etcd's error and the hint about the missing permission.
  if (parts.length === 0) return [range];
  session.program.stderr.write('Only the keys that the roles of the user may read are listed.\n');
  return parts;
}

interface TreeOptions {
  readonly ranges: readonly KeyRange[];
  readonly separator: Buffer;
  readonly depth: number;
}

class Tree {
  private readonly session: Session;
  private readonly options: TreeOptions;
  private readonly out: LineWriter;
  /** All levels show the same revision. */
  private revision = 0;

  constructor(session: Session, options: TreeOptions) {
    this.session = session;
    this.options = options;
    this.out = new LineWriter(session.program.stdout);
  }

  async print(prefix: Buffer, level: number): Promise<void> {
    let { key: from, rangeEnd } = rangeOf(prefix);
    for (let limit = pageKeysMin; ;) {
      const [range, next] = within(this.options.ranges, { key: from, rangeEnd });
      if (range === undefined) return;
      const { kvs, more } = await this.read({ ...range, limit, keysOnly: true });
      let children = 0;
      for (const { key } of kvs) {
        // The key belongs to the folder that was printed last.
        if (Buffer.compare(key, from) < 0) continue;
        children++;
        from = await this.printChild(Buffer.from(key), prefix.length, level);
      }
      await this.out.flush();
      limit = Math.min(pageKeysMax, pageKeysMin * Math.max(1, children));
      if (more) continue;
      if (next === undefined) return;
      if (Buffer.compare(from, next.key) < 0) from = next.key;
    }
  }

  /** Prints a key, or the folder that contains it. Returns the first key after that. */
  private async printChild(key: Buffer, prefixLength: number, level: number): Promise<Uint8Array> {
    const { ranges, separator, depth } = this.options;
    const isJson = this.session.format === 'json';
    const shown = (name: Buffer): string => `${'  '.repeat(level)}${shownName(name.subarray(prefixLength))}`;
    const cut = key.indexOf(separator, prefixLength);
    if (cut < 0) {
      this.out.line(isJson ? jsonLine(textField('key', key)) : shown(key));
      return Buffer.concat([key, zeroByte]);
    }
    const folder = key.subarray(0, cut + separator.length);
    let count = 0;
    for (const range of within(ranges, rangeOf(folder)))
      count += (await this.read({ ...range, countOnly: true })).count;
    if (isJson) this.out.line(jsonLine({ ...textField('prefix', folder), count }));
    else this.out.line(`${shown(folder)}  ${count} ${count === 1 ? 'key' : 'keys'}`);
    if (level + 1 < depth) await this.print(folder, level + 1);
    return prefixRangeEnd(folder);
  }

  private async read(query: Partial<etcdserverpb.RangeRequest>): Promise<etcdserverpb.RangeResponse> {
    const response = await this.session.call(Range, Range.request.create({ ...query, revision: this.revision }));
    this.revision ||= response.header?.revision ?? 0;
    return response;
  }
}
