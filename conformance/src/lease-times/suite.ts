import { serverProgram } from '@quorate/harness';
import { inParallel } from '../guards/data.ts';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { alignColumns } from '../support/text.ts';
import { type Cell, hasOnly, nameOf, referenceOf, selectCells } from './cells.ts';
import { type Outcome, runTrial } from './trial.ts';
import { checkEarlyElection, checkMargin, electsEarly } from './verdict.ts';

/** A cell mostly waits, but the starts of more clusters would delay the elections of the others on two cores. */
const CLUSTERS_MAX = 3;

const HEADINGS = ['times in ms', 'margin', 'new leader', 'last renewal', 'closest promise'];

function rowOf(name: string, { marginMs, newLeaderMs, lastRenewalMs, promise }: Outcome): string[] {
  const times = [marginMs, newLeaderMs, lastRenewalMs].map((timeMs) => timeMs?.toFixed(0) ?? '-');
  return [name, ...times, promise];
}

/** Checks that no leader ends a lease sooner than a member has told a client, with etcd and Quorate in each role. */
export async function runLeaseTimesSuite(options: Options, report: Report): Promise<void> {
  const cells = selectCells(options).filter(
    (cell) =>
      !report.lacks(`lease-times ${nameOf(cell)}`, serverProgram(cell.oldLeader), serverProgram(cell.followers)),
  );
  const outcomes = new Map<string, Outcome>();
  await inParallel(cells.length, CLUSTERS_MAX, (index) => {
    const cell = cells[index] as Cell;
    const name = nameOf(cell);
    return report.guard(`lease-times ${name}`, async () => outcomes.set(name, await runTrial(cell, options.keep)));
  });

  const rows: string[][] = [];
  for (const cell of cells) {
    const name = nameOf(cell);
    const outcome = outcomes.get(name);
    if (outcome === undefined) continue;
    rows.push(rowOf(name, outcome));
    // The reference only sets the limit for the mixed cells.
    if (hasOnly(cell, options.reference) && options.reference !== 'quorate') continue;
    const reference = outcomes.get(nameOf(referenceOf(cell, options.reference)));
    report.verdict(`lease-times ${name}: no lease ends early`, checkMargin(cell, outcome, reference));
    if (electsEarly(cell)) report.verdict(`lease-times ${name}: an early election`, checkEarlyElection(cell, outcome));
  }
  if (rows.length > 0) report.note(alignColumns([HEADINGS, ...rows]));
}
