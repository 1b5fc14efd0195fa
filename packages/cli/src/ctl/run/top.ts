import { bytes } from '@quorate/client';
import type { Invocation } from '../../command-line/command.ts';
import { shownName } from '../../command-line/go-text.ts';
import { badArguments } from '../arguments.ts';
import { withSession } from '../session.ts';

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
