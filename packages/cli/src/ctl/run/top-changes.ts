import { repeat } from '@quorate/base';
import { nodeClock } from '@quorate/base/node';
import { bytes } from '@quorate/client';
import { shownName } from '../../command-line/go-text.ts';
import { jsonLine } from '../../command-line/output.ts';
import { redraw } from '../../command-line/screen.ts';
import type { Session } from '../session.ts';

export interface ChangesOptions {
  readonly prefix: string;
  readonly separator: string;
  readonly seconds: number;
  /** The number of tables to print. */
  readonly count: number;
  readonly isLive: boolean;
}

const rowsMax = 20;

/** Counts the changes below each prefix with a watch, and prints the busiest ones. */
export async function topChanges(session: Session, options: ChangesOptions): Promise<void> {
  const { prefix, separator, seconds } = options;
  const watch = session.client.withValues(bytes).watch({ prefix });
  let counts = new Map<string, number>();
  let shown = 0;
  const timer = repeat(nodeClock, seconds * 1000, () => {
    show(session, counts, options);
    counts = new Map();
    if (++shown === options.count) void watch.close();
  });
  try {
    await watch.forEach(({ key }) => {
      // A separator at the start belongs to the name, as in `/registry/`.
      const cut = key.indexOf(separator, prefix.length + 1);
      const name = cut < 0 ? key : key.slice(0, cut + separator.length);
      counts.set(name, (counts.get(name) ?? 0) + 1);
    });
  } catch (error) {
    throw session.failure(error);
  } finally {
    timer.cancel();
  }
}

function show({ program, format }: Session, counts: ReadonlyMap<string, number>, options: ChangesOptions): void {
  const changes = [...counts]
    .sort(([, a], [, b]) => b - a)
    .slice(0, rowsMax)
    .map(([prefix, count]) => ({ prefix, perSecond: count / options.seconds }));
  const rows = changes.map(
    ({ prefix, perSecond }) => `${perSecond.toFixed(1).padStart(10)}  ${shownName(Buffer.from(prefix))}`,
  );
  const lines = format === 'json' ? [jsonLine({ changes })] : ['changes/s  prefix', ...rows];
  if (options.isLive) redraw(program.stdout, () => lines);
  else program.stdout.write(`${lines.join('\n')}\n`);
}
