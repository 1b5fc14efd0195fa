import { MEBIBYTE } from '../maintenance/memory.ts';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { type HonestCase, listHonestCases, type Outcome, runHonestCase } from './honest-case.ts';
import { prepareKinds, rowOf, timesOf } from './honest-clients.ts';
import { MemoryCap, mebibytes, SMALL_CAP_BYTES } from './memory-cap.ts';
import { randomFor } from './plan.ts';

export const PAIRS = 'pairs';
const SEPARATOR = ' + ';
const QUICK_PAIRS = ['reader meets compaction + short lists at once', 'thirty slow readers + sorts at once'];
const NAME_WIDTH = 58;
/** etcd needs this room for the history of the background client. */
const MARGIN_BYTES = 32 * MEBIBYTE;
/** etcd needs this share of the data for keys and partly filled pages. */
const OVERHEAD = 0.25;

/** Returns the names of pairs in which each case appears. With an odd number of cases, one case appears twice. */
function arrange(cases: readonly HonestCase[], seed: number): string[] {
  const random = randomFor(seed, PAIRS);
  const names: string[] = [];
  for (const { name } of cases) names.splice(random.below(names.length + 1), 0, name);
  return names.flatMap((name, index) => (index % 2 === 0 ? [name + SEPARATOR + (names[index + 1] ?? names[0])] : []));
}

function selectPairs(cases: readonly HonestCase[], { filter, quick, seed }: Options): string[] {
  if (!['', PAIRS].includes(filter)) return [filter.replace(`${PAIRS}: `, '')];
  return quick ? QUICK_PAIRS : arrange(cases, seed);
}

/** Returns the quota of a pair, and the arguments of its client. */
function planPair(pair: string, cases: readonly HonestCase[]) {
  const names = pair.split(SEPARATOR);
  const both = cases.filter(({ name }) => names.includes(name));
  if (names.length !== 2 || both.length !== 2) {
    const known = cases.map(({ name }) => name).join('\n');
    throw new Error(`"${pair}" is no pair. Use "${PAIRS}: A${SEPARATOR}B" with two of these cases:\n${known}`);
  }
  const writtenBytes = both.reduce((sum, next) => sum + next.writtenBytes, 0);
  const freeBytes = Math.ceil(writtenBytes * OVERHEAD) + MARGIN_BYTES;
  return { quotaBytes: writtenBytes + freeBytes, args: [`-free-bytes=${freeBytes}`, ...names] };
}

function cellsOf(outcome: Outcome | undefined): string[] {
  if (outcome === undefined) return ['-', '-', '-', '-'];
  return [...timesOf(outcome), mebibytes(outcome.databaseBytes), `${outcome.repeats}`];
}

/** Checks that honest clients stop neither each other nor a client that writes and compacts within a tight quota. */
export async function runHonestPairs(options: Options, report: Report): Promise<void> {
  const kinds = prepareKinds(PAIRS, options, report);
  if (kinds.length === 0) return;
  const quickSizes = { ...options, quick: true };
  const cases = (await listHonestCases(quickSizes)).filter((next) => !next.needsOwnServer);
  const headings = kinds.flatMap((kind) => [`time, ${kind}`, 'longest put', 'database', 'repeats']);
  const rows = [rowOf(options.quick ? PAIRS : `${PAIRS}, seed ${options.seed}`, ['quota', ...headings], NAME_WIDTH)];
  const cap = new MemoryCap(PAIRS, SMALL_CAP_BYTES, options.mayUseCgroup);
  if (kinds.includes('quorate')) report.note(`${PAIRS}: memory cap of Quorate ${cap}`);
  try {
    for (const pair of selectPairs(cases, options)) {
      const plan = planPair(pair, cases);
      const cells = [mebibytes(plan.quotaBytes)];
      for (const kind of kinds) {
        const name = `${PAIRS}: ${pair}, on ${kind}`;
        let outcome: Outcome | undefined;
        await report.guard(name, async () => {
          outcome = await runHonestCase(plan, kind, kind === 'quorate' ? cap : undefined, quickSizes);
          report.verdict(name, outcome.problems);
        });
        cells.push(...cellsOf(outcome));
      }
      rows.push(rowOf(pair, cells, NAME_WIDTH));
    }
  } finally {
    cap.remove();
  }
  report.note(rows.join('\n'));
}
