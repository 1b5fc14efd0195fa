import { type etcdserverpb, prefixRangeEnd, services } from '@quorate/api';
import { bytes } from '@quorate/client';
import type { Invocation } from '../../command-line/command.ts';
import { goQuote } from '../../command-line/go-text.ts';
import { badArguments } from '../arguments.ts';
import { type Session, withSession } from '../session.ts';

const { Range } = services.KV.methods;
/** A page is long where most keys are printed, and short where most of them are in folders. */
const pageKeysMin = 16;
const pageKeysMax = 10_000;

/** Prints keys as a tree. It reads a few keys of each folder, and lets the server count the others. */
export async function ls(invocation: Invocation): Promise<void> {
  const { args, flags } = invocation;
  if (args.length > 1) throw badArguments('ls takes one prefix');
  const separator = Buffer.from(flags.text('separator'));
  if (separator.length === 0) throw badArguments('the separator is empty');
  await withSession(invocation, async (session) => {
    const prefix = Buffer.from(args[0] ?? '');
    await new Tree(session, separator, flags.integer('depth')).print(prefix, 0);
  });
}

class Tree {
  private readonly session: Session;
  private readonly separator: Buffer;
  private readonly depth: number;
  /** All levels show the same revision. */
  private revision = 0;

  constructor(session: Session, separator: Buffer, depth: number) {
    this.session = session;
    this.separator = separator;
    this.depth = depth;
  }

  async print(prefix: Buffer, level: number): Promise<void> {
    const rangeEnd = prefixRangeEnd(prefix);
    const { stdout } = this.session.program;
    const indent = '  '.repeat(level);
    let from: Uint8Array = prefix.length === 0 ? Buffer.from([0]) : prefix;
    for (let limit = pageKeysMin; ; ) {
      const { kvs, more } = await this.read({ key: from, rangeEnd, limit, keysOnly: true });
      let children = 0;
      for (const kv of kvs) {
        const key = Buffer.from(kv.key);
        // The key belongs to the folder that was printed last.
        if (key.compare(from) < 0) continue;
        children++;
        const cut = key.indexOf(this.separator, prefix.length);
        if (cut < 0) {
          stdout.write(`${indent}${shownName(key.subarray(prefix.length))}\n`);
          from = Buffer.concat([key, Buffer.from([0])]);
          continue;
        }
        const folder = key.subarray(0, cut + this.separator.length);
        from = prefixRangeEnd(folder);
        const { count } = await this.read({ key: folder, rangeEnd: from, countOnly: true });
        stdout.write(
          `${indent}${shownName(folder.subarray(prefix.length))}  ${count} ${count === 1 ? 'key' : 'keys'}\n`,
        );
        if (level + 1 < this.depth) await this.print(folder, level + 1);
      }
      if (!more) return;
      limit = Math.min(pageKeysMax, pageKeysMin * children);
    }
  }

  private async read(query: Partial<etcdserverpb.RangeRequest>): Promise<etcdserverpb.RangeResponse> {
    const response = await this.session.call(Range, Range.request.create({ ...query, revision: this.revision }));
    this.revision ||= response.header?.revision ?? 0;
    return response;
  }
}

/** Returns a name as it is, or in quotes if it has other characters than those of names. */
function shownName(name: Uint8Array): string {
  const quoted = goQuote(name);
  return quoted.includes('\\') ? quoted : quoted.slice(1, -1);
}

const rowsMax = 20;

/** Counts the changes below each prefix, and prints the busiest ones. */
export async function top(invocation: Invocation): Promise<void> {
  const { args, flags, program } = invocation;
  if (args.length > 1) throw badArguments('top takes one prefix');
  const separator = flags.text('separator');
  const seconds = Math.max(1, flags.integer('seconds'));
  await withSession(invocation, async (session) => {
    const isLive = program.stdout.isTTY === true;
    const watch = session.client.withValues(bytes).watch({ prefix: args[0] ?? '' });
    let counts = new Map<string, number>();
    const show = (): void => {
      const rows = [...counts].sort(([, a], [, b]) => b - a).slice(0, rowsMax);
      const lines = rows.map(
        ([name, count]) => `${(count / seconds).toFixed(1).padStart(10)}  ${shownName(Buffer.from(name))}\n`,
      );
      program.stdout.write(`${isLive ? '\x1b[H\x1b[J' : ''}changes/s  prefix\n${lines.join('')}`);
      counts = new Map();
      if (!isLive) void watch.close();
    };
    const timer = setInterval(show, seconds * 1000);
    try {
      await watch.forEach(({ key }) => {
        // A separator at the start belongs to the name, as in `/registry/`.
        const cut = key.indexOf(separator, (args[0] ?? '').length + 1);
        const name = cut < 0 ? key : key.slice(0, cut + separator.length);
        counts.set(name, (counts.get(name) ?? 0) + 1);
      });
    } catch (error) {
      throw session.failure(error);
    } finally {
      clearInterval(timer);
    }
  });
}
