import { isDeepStrictEqual } from 'node:util';
import { SeededRandom } from '@quorate/base';
import { bboltProgram, type ServerKind, serverProgram, toolProgram } from '@quorate/harness';
import type { Options } from '../options.ts';
import { RandomChoices } from '../support/random-choices.ts';
import type { Report } from '../support/report.ts';
import { indent } from '../support/text.ts';
import { type Damaged, damage } from './damages.ts';
import { type Files, type Fixture, makeFixture, type Shape } from './fixtures.ts';
import { isEarlierState, isRight, unreportedDifferences } from './judge.ts';
import { Machine, type Served } from './machine.ts';
import { etcdFor, serveAfterSurgery, serveWithEtcd } from './real-etcd.ts';

const outcomes = [
  'right by itself',
  'right after a repair',
  'reported loss',
  'reported end of the log',
  'unreported loss or wrong value',
  'refused',
] as const;
type Outcome = (typeof outcomes)[number];

interface Trial {
  readonly outcome: Outcome;
  readonly detail?: string;
  /** The product has a fault, whatever the files are. */
  readonly isFault?: boolean;
  readonly served?: Served;
}

const kinds: readonly ServerKind[] = ['quorate', 'etcd35', 'etcd37'];
const shapes: readonly Shape[] = [
  { isRestored: true, hasAuth: true },
  { isRestored: false, hasAuth: false },
  { isRestored: true, hasAuth: false },
  { isRestored: false, hasAuth: true },
];

/** Damages real data directories at random, and counts what a start and `quorate recover` make of them. */
export async function runDamageSuite(options: Options, report: Report): Promise<void> {
  const { quick, seed, filter } = options;
  const [rounds, sampleEvery, writes] = quick ? [12, 12, 25] : [options.rounds, options.etcdEvery, 100];
  const rows = new Map<string, Outcome[]>();
  const count = (row: string, outcome: Outcome) => rows.set(row, [...(rows.get(row) ?? []), outcome]);
  for (const kind of kinds.filter((one) => one.includes(filter))) {
    const needs = [serverProgram(kind), serverProgram('etcd37'), toolProgram('etcdutl', '3.7'), bboltProgram()];
    if (report.lacks(`damage ${kind}`, ...needs)) continue;
    const fixtures: Fixture[] = [];
    for (const [i, shape] of shapes.slice(0, quick ? 1 : undefined).entries())
      fixtures.push(await makeFixture(kind, shape, new RandomChoices(new SeededRandom(4 * seed + i)), writes));
    for (let round = 0; round < rounds; round++) {
      const random = new RandomChoices(new SeededRandom(seed * 2 ** 32 + round));
      const fixture = random.pick(fixtures);
      const damaged = damage(random, fixture);
      const name = `damage ${round} of seed ${seed} (${fixture.name}; ${damaged.text})`;
      const isSampled = sampleEvery > 0 && round % sampleEvery === 0;
      await report.guard(name, async () => {
        const { outcome, detail = '', isFault } = await runTrial(fixture, damaged, isSampled);
        count(`files of ${kind}: Quorate`, outcome);
        // Nothing can show a changed byte in a database of etcd.
        if (isFault || (kind === 'quorate' && outcome === 'unreported loss or wrong value')) report.fail(name, detail);
        else report.pass(`${name}: ${outcome}${detail && `\n${indent(detail)}`}`);
        if (!isSampled) return;
        count(`sample of ${kind}: Quorate`, outcome);
        count(`sample of ${kind}: etcd and bbolt surgery`, await runEtcdTrial(fixture, damaged));
      });
    }
  }
  report.note(`| | damages | ${outcomes.join(' | ')} |\n|${' --- |'.repeat(outcomes.length + 2)}`);
  for (const [row, all] of rows) {
    const counts = outcomes.map((outcome) => all.filter((one) => one === outcome).length);
    report.note(`| ${row} | ${all.length} | ${counts.join(' | ')} |`);
  }
}

function judgeStart(fixture: Fixture, served: Served, hasReportedLogEnd = false): Outcome {
  if (isRight(fixture, served)) return 'right by itself';
  return hasReportedLogEnd && isEarlierState(fixture, served)
    ? 'reported end of the log'
    : 'unreported loss or wrong value';
}

async function runTrial(fixture: Fixture, damaged: Damaged, triesEtcd: boolean): Promise<Trial> {
  const machine = new Machine(fixture);
  await machine.load(damaged.files);
  const trial = await startOrRecover(machine, fixture);
  if (!triesEtcd || trial.served === undefined || trial.outcome === 'unreported loss or wrong value') return trial;
  // The machine does not hash the password of a new user root.
  if (trial.detail?.includes('new password')) return trial;
  const served = await serveWithEtcd(fixture, machine.repaired as Files);
  if (isDeepStrictEqual(served, trial.served)) return trial;
  const problem = served instanceof Error ? served.message.slice(-600) : 'it has other keys';
  return { ...trial, isFault: true, detail: `${etcdFor(fixture)} fails on the result: ${problem}` };
}

async function startOrRecover(machine: Machine, fixture: Fixture): Promise<Trial> {
  const first = await machine.serve();
  if (!(first instanceof Error)) {
    const outcome = judgeStart(fixture, first, machine.hasReportedLogEnd);
    return { outcome, served: first, detail: unreportedDifferences(fixture, first, []).slice(0, 3).join('\n') };
  }
  const recovered = await machine.recover();
  const detail = `the start fails: ${first.message}\n${recovered.kind}: ${recovered.text}`;
  if (recovered.kind !== 'done') return { outcome: 'refused', detail, isFault: recovered.kind === 'needless' };
  const served = await machine.serve();
  if (served instanceof Error)
    return { outcome: 'refused', detail: `${detail}\nthe next start fails: ${served.stack}`, isFault: true };
  if (isRight(fixture, served)) return { outcome: 'right after a repair', served, detail };
  const differences = unreportedDifferences(fixture, served, recovered.report);
  if (differences.length === 0) return { outcome: 'reported loss', served, detail };
  const outcome = judgeStart(fixture, served, machine.hasReportedLogEnd);
  return { outcome, served, detail: [detail, ...differences.slice(0, 5)].join('\n') };
}

/** The tools of bbolt name no lost key, so each loss counts as unreported. */
async function runEtcdTrial(fixture: Fixture, damaged: Damaged): Promise<Outcome> {
  const first = await serveWithEtcd(fixture, damaged.files);
  if (!(first instanceof Error)) return judgeStart(fixture, first);
  const served = await serveAfterSurgery(fixture, damaged.files);
  if (served instanceof Error) return 'refused';
  return isRight(fixture, served) ? 'right after a repair' : judgeStart(fixture, served);
}
