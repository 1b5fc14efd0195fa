import { freemem } from 'node:os';
import { programOnPath, type ServerKind, serverProgram } from '@quorate/harness';
import type { Options } from '../options.ts';
import { buildPrograms } from '../support/build-go.ts';
import type { Report } from '../support/report.ts';
import { WAIT_MS_MAX } from './expensive-requests.ts';
import { HONEST_CLIENT, type HonestCase, listHonestCases, type Outcome, runHonestCase } from './honest-case.ts';
import { MemoryCap, mebibytes, SMALL_CAP_BYTES } from './memory-cap.ts';
import { StallProbe } from './stall-probe.ts';

export const HONEST = 'honest';
/** The memory that the clients and etcd need for each byte of the responses. */
const [CLIENT_COPIES, ETCD_COPIES] = [1.4, 2];

const titleOf = ({ name }: HonestCase): string => `${HONEST}: ${name}`;
const planOf = (next: HonestCase) => ({ ...next, args: [next.name] });
export const rowOf = (name: string, cells: readonly string[], nameWidth = 30): string =>
  name.padEnd(nameWidth) + cells.map((cell) => cell.padStart(15)).join('');

export function timesOf({ problems, elapsedMs, longestPutMs }: Outcome): string[] {
  return [`${problems.length > 0 ? 'FAIL ' : ''}${(elapsedMs / 1000).toFixed(1)} s`, `${longestPutMs} ms`];
}

function cellsOf(outcome: Outcome | undefined): string[] {
  return outcome === undefined ? ['-', '-', '-'] : [...timesOf(outcome), mebibytes(outcome.peakBytes)];
}

async function selectCases(options: Options): Promise<HonestCase[]> {
  const all = await listHonestCases(options);
  const isShortForm = options.quick && ['', HONEST].includes(options.filter);
  const cases = all.filter((next) => titleOf(next).startsWith(options.filter) && !(isShortForm && next.isSlow));
  if (cases.length > 0) return cases;
  throw new Error(`no case matches "${options.filter}". The cases are:\n${all.map(titleOf).join('\n')}`);
}

/** Runs a case on Quorate. Only Quorate has a cap, and a limit for the wait of a put. */
async function runCapped(next: HonestCase, cap: MemoryCap, options: Options): Promise<Outcome> {
  const { putMsMax = WAIT_MS_MAX } = next;
  const stalls = new StallProbe();
  const outcome = await runHonestCase(planOf(next), 'quorate', cap, options).finally(() => stalls.stop());
  if (outcome.longestPutMs <= putMsMax + stalls.takeLongestMs()) return outcome;
  return { ...outcome, problems: [...outcome.problems, `a small put waited for ${outcome.longestPutMs} ms`] };
}

/** Reports the verdict of a case. Returns undefined if the case could not run. */
async function checkCase(next: HonestCase, kind: ServerKind, cap: MemoryCap, options: Options, report: Report) {
  const [name, isCapped] = [`${titleOf(next)}, on ${kind}`, kind === 'quorate'];
  const neededBytes = next.heldBytes * (CLIENT_COPIES + (isCapped ? 0 : ETCD_COPIES));
  if (neededBytes > freemem()) {
    report.skip(name, `the case needs ${mebibytes(neededBytes)} of free memory`);
    return undefined;
  }
  let outcome: Outcome | undefined;
  await report.guard(name, async () => {
    outcome = await (isCapped ? runCapped(next, cap, options) : runHonestCase(planOf(next), kind, undefined, options));
    report.verdict(name, outcome.problems);
  });
  return outcome;
}

/** Builds the programs, and returns the servers that this part of the suite runs on. */
export function prepareKinds(part: string, options: Options, report: Report): ServerKind[] {
  const { quick, reference, serverUnderTest } = options;
  if (report.lacks(part, programOnPath('go'))) return [];
  const wanted = quick || reference === serverUnderTest ? [serverUnderTest] : [reference, serverUnderTest];
  const unbuilt = wanted.filter((kind) => !serverProgram(kind).found);
  if (!buildPrograms(HONEST_CLIENT, ...unbuilt)) throw new Error('the build of the Go programs failed');
  return wanted.filter((kind) => !report.lacks(`${part}, on ${kind}`, serverProgram(kind)));
}

/** Checks that Quorate serves in a small container the demanding clients that etcd serves without a limit. */
export async function runHonestClients(options: Options, report: Report): Promise<void> {
  const kinds = prepareKinds(HONEST, options, report);
  if (kinds.length === 0) return;
  const cases = await selectCases(options);
  const headings = kinds.flatMap((kind) => [`time, ${kind}`, 'longest put', 'peak memory']);
  const rows = [rowOf('honest clients', headings)];
  const cap = new MemoryCap(HONEST, SMALL_CAP_BYTES, options.mayUseCgroup);
  if (kinds.includes('quorate')) report.note(`${HONEST}: memory cap of Quorate ${cap}`);
  try {
    for (const next of cases) {
      const cells: string[] = [];
      for (const kind of kinds) cells.push(...cellsOf(await checkCase(next, kind, cap, options, report)));
      rows.push(rowOf(next.name, cells));
    }
  } finally {
    cap.remove();
  }
  report.note(rows.join('\n'));
}
