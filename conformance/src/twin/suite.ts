import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import {
  commandOf,
  programOnPath,
  removeScratchDir,
  type ServerKind,
  scratchDir,
  serverProgram,
  twinLoadProgram,
} from '@quorate/harness';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { errorText, indent } from '../support/text.ts';
import { type Figures, formatTable, sumOf, worseMeasures } from './figures.ts';
import { Restarts } from './restarts.ts';
import { describeStep, type FaultKind, faultKinds, Schedule, type Step } from './schedule.ts';
import { type Outcome, Site } from './site.ts';

interface Round {
  readonly size: number;
  readonly hasAutopilot: boolean;
  readonly steps: readonly Step[];
}

/** The outcomes of one step, in the order of the clusters. */
interface Result {
  readonly step: Step;
  readonly outcomes: readonly Outcome[];
}

const clusterNames = ['etcd', 'Quorate', 'mixed'];
/** A step is worse only if it is worse in this many runs, because the timing of an election is random. */
const RUNS_TO_CONFIRM = 5;

const quickStep = (durationMs: number, leaderIndex: number, ...faults: [FaultKind, number][]): Step => ({
  faults: faults.map(([kind, rank], seed) => ({ kind, rank, seed })),
  durationMs,
  leaderIndex,
});

/** The short form has the faults in which Quorate has been worse than etcd. */
const quickRound: Round = {
  size: 3,
  hasAutopilot: true,
  steps: [
    quickStep(4000, 1, ['broken streams', 0]),
    quickStep(2000, 0, ['kill', 0]),
    quickStep(2200, 0, ['pause of all', 0]),
    quickStep(3000, 1, ['pause', 0]),
    quickStep(4000, 2, ['hanging disk', 1], ['partial partition', 0]),
  ],
};

function drawRounds({ seed, faults }: Options): Round[] {
  const schedule = new Schedule(seed);
  const shapes = [3, 5].flatMap((size) => [false, true].map((hasAutopilot) => ({ size, hasAutopilot })));
  return shapes.map((shape) => ({ ...shape, steps: schedule.draw(Math.ceil(faults / shapes.length), shape.size) }));
}

function describeOutcomes(outcomes: readonly Outcome[]): string {
  const causes = outcomes.flatMap((outcome, index) => [
    `${clusterNames[index]}:`,
    ...Object.entries(outcome.causes).map(([cause, count]) => `  ${count} × ${cause}`),
  ]);
  return [formatTable(new Map([[clusterNames.join(' / '), outcomes]])), ...causes].join('\n');
}

/** Runs each step on all clusters at the same time, so that a busy machine slows them all down. */
class TwinRound {
  readonly results: Result[] = [];
  private readonly sites: readonly Site[];
  private readonly report: Report;
  private readonly isVerbose: boolean;

  constructor(sites: readonly Site[], report: Report, isVerbose: boolean) {
    this.sites = sites;
    this.report = report;
    this.isVerbose = isVerbose;
  }

  async checkStep(name: string, step: Step): Promise<void> {
    const runs = [await this.run(name, step)];
    this.results.push({ step, outcomes: runs[0] as Outcome[] });
    const worseIn = ([etcd, ...ours]: readonly Outcome[]): string[] =>
      ours.flatMap((outcome, index) =>
        worseMeasures(outcome, etcd as Outcome).map((title) => `${clusterNames[index + 1]}: ${title}`),
      );
    const alwaysWorse = () => runs.map(worseIn).reduce((left, worse) => left.filter((title) => worse.includes(title)));
    while (alwaysWorse().length > 0 && runs.length < RUNS_TO_CONFIRM) runs.push(await this.run(name, step));
    const worse = alwaysWorse();
    this.report.verdict(
      `${name}: no worse than etcd`,
      worse.length === 0 ? [] : [...worse, ...runs.map(describeOutcomes)],
    );
  }

  private async run(name: string, step: Step): Promise<Outcome[]> {
    const before = await this.onAllSites((site) => site.prepare(step));
    const outcomes = await this.onAllSites((site) => site.run(step));
    if (this.isVerbose) this.report.note(`${new Date().toISOString()} ${name}\n${indent(describeOutcomes(outcomes))}`);
    const problems = outcomes.flatMap((outcome, index) =>
      [...(before[index] ?? []), ...outcome.problems].map((problem) => `${clusterNames[index]}: ${problem}`),
    );
    this.report.verdict(`${name}: nothing is lost, doubled or stale`, problems);
    return outcomes;
  }

  /** Waits for all clusters even if one fails, so that no fault goes on after the round. */
  async onAllSites<T>(work: (site: Site) => Promise<T>): Promise<T[]> {
    return (await Promise.allSettled(this.sites.map(work))).map((result, index) => {
      if (result.status === 'fulfilled') return result.value;
      throw new Error(`${clusterNames[index]}: ${errorText(result.reason)}\n${this.sites[index]?.cluster.logTails()}`);
    });
  }
}

async function runRound(name: string, round: Round, options: Options, report: Report): Promise<Result[]> {
  const steps = round.steps
    .map((step, index) => ({ step, stepName: `${name}, step ${index + 1}: ${describeStep(step)}` }))
    .filter(({ stepName }) => stepName.includes(options.filter));
  if (steps.length === 0) return [];
  const root = scratchDir('twin');
  const sites: Site[] = [];
  const restarts = new Restarts();
  const twin = new TwinRound(sites, report, options.verbose);
  await report.guard(name, async () => {
    for (const [index, kinds] of kindsOfSites(round.size, options).entries()) {
      const directory = join(root, clusterNames[index] as string);
      mkdirSync(directory);
      const loadCommand = commandOf(twinLoadProgram());
      sites.push(await Site.start({ kinds, directory, restarts, hasAutopilot: round.hasAutopilot, loadCommand }));
    }
    for (const { step, stepName } of steps) {
      if (!(await report.guard(stepName, () => twin.checkStep(stepName, step)))) return;
    }
    report.verdict(`${name}: the members agree`, (await twin.onAllSites((site) => site.compareMembers())).flat());
  });
  await Promise.all(sites.map((site) => site.close()));
  if (restarts.waitsMs.length > 0) {
    const meanMs = restarts.waitsMs.reduce((sum, ms) => sum + ms) / restarts.waitsMs.length;
    report.note(`${name}: the restarts of etcd have waited for those of Quorate, ${meanMs.toFixed(0)} ms on average`);
  }
  if (!options.keep) removeScratchDir(root);
  return twin.results;
}

const mixedKindOf = ({ mixWith }: Options): ServerKind => mixWith?.[0] ?? 'etcd36';

function kindsOfSites(size: number, options: Options): ServerKind[][] {
  const { reference, serverUnderTest } = options;
  const ours = Array<ServerKind>(size).fill(serverUnderTest);
  // While the only older member is replaced, the version of the cluster rises, and that member cannot join again.
  return [
    ours.map(() => reference),
    ours,
    ours.map((kind, at) => (at === 1 || at === 2 ? mixedKindOf(options) : kind)),
  ];
}

function totalsOf(results: readonly Result[]): Figures[] {
  return clusterNames.map((_, index) => sumOf(results.map(({ outcomes }) => outcomes[index] as Outcome)));
}

function printTable(results: readonly Result[], report: Report): void {
  const groupOf = ({ step: { faults } }: Result) => (faults.length > 1 ? 'pairs' : faults[0]?.kind);
  const rows = new Map<string, Figures[]>();
  for (const group of [...faultKinds, 'pairs', 'all']) {
    const members = results.filter((result) => group === 'all' || groupOf(result) === group);
    if (members.length > 0) rows.set(`${group} (${members.length})`, totalsOf(members));
  }
  const faultCount = results.flatMap(({ step }) => step.faults).length;
  const calls = results.reduce((sum, { outcomes }) => sum + (outcomes[1]?.calls ?? 0), 0);
  report.note(
    `${faultCount} faults, ${calls} calls on each cluster; ${clusterNames.join(' / ')}:\n${formatTable(rows)}`,
  );
}

/** Runs one schedule of faults on etcd, on the server under test and on a mixed cluster, and compares the harm. */
export async function runTwinSuite(options: Options, report: Report): Promise<void> {
  const servers = [options.reference, mixedKindOf(options)].map(serverProgram);
  if (report.lacks('suite twin', ...servers, twinLoadProgram(), programOnPath('strace'))) return;
  const results: Result[] = [];
  for (const round of options.quick ? [quickRound] : drawRounds(options)) {
    const name = `twin, ${round.size} members ${round.hasAutopilot ? 'with' : 'without'} autopilot`;
    results.push(...(await runRound(name, round, options, report)));
  }
  if (results.length === 0) return;
  printTable(results, report);
  // A few steps have been judged with their repetitions. Only a long run can show a small but steady difference.
  if (results.length < faultKinds.length) return;
  const [etcd, ...ours] = totalsOf(results) as [Figures, ...Figures[]];
  for (const [index, figures] of ours.entries()) {
    report.verdict(`twin: ${clusterNames[index + 1]} is no worse in total`, worseMeasures(figures, etcd));
  }
}
