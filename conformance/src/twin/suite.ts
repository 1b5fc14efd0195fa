import { mkdirSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import {
  commandOf,
  programOnPath,
  removeScratchDir,
  type ServerKind,
  scratchDir,
  serverProgram,
  sleep,
  twinLoadProgram,
  volumePrograms,
} from '@quorate/harness';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { errorText, indent } from '../support/text.ts';
import { type Figures, formatSpreads, formatTable, sumOf, worseMeasures } from './figures.ts';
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
/** More members and their clients leave no idle time even without a fault, so each step would be a crowded host. */
const MEMBERS_MAX = 5 * availableParallelism();
/** From this number of steps on, the lost leases get no allowance. */
const LONG_RUN_STEPS = 100;
/** The clusters begin a kill of all members at this interval, so that the start of one does not slow down another. */
const RESTART_OFFSET_MS = 4000;

const quickStep = (durationMs: number, leaderIndex: number, ...faults: [FaultKind, number][]): Step => ({
  faults: faults.map(([kind, rank], seed) => ({ kind, rank, seed })),
  durationMs,
  leaderIndex,
});

/** The short form has faults in which Quorate was once worse than etcd. */
const quickRound: Round = {
  size: 3,
  hasAutopilot: true,
  steps: [
    quickStep(4000, 1, ['broken streams', 0]),
    quickStep(2000, 0, ['kill', 0]),
    quickStep(2200, 0, ['pause of all', 0]),
    quickStep(3000, 1, ['pause', 0]),
    quickStep(4000, 2, ['hanging disk', 1], ['partial partition', 0]),
    quickStep(7000, 1, ['frozen volume', 2]),
    quickStep(5000, 0, ['long delay', 0]),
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
  return [formatTable(new Map([[clusterNames.slice(0, outcomes.length).join(' / '), outcomes]])), ...causes].join('\n');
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

  async run(name: string, step: Step): Promise<void> {
    const before = await this.onAllSites((site) => site.prepare(step));
    const offsetMs = step.faults.some(({ kind }) => kind === 'kill of all') ? RESTART_OFFSET_MS : 0;
    const outcomes = await this.onAllSites((site, index) => sleep(index * offsetMs).then(() => site.run(step)));
    if (this.isVerbose) this.report.note(`${new Date().toISOString()} ${name}\n${indent(describeOutcomes(outcomes))}`);
    const problems = outcomes.flatMap((outcome, index) =>
      [...(before[index] ?? []), ...outcome.problems].map((problem) => `${clusterNames[index]}: ${problem}`),
    );
    this.report.verdict(`${name}: nothing is lost, doubled or stale`, problems);
    this.results.push({ step, outcomes });
  }

  /** Waits for all clusters even if one fails, so that no fault goes on after the round. */
  async onAllSites<T>(work: (site: Site, index: number) => Promise<T>): Promise<T[]> {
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
  const twin = new TwinRound(sites, report, options.verbose);
  await report.guard(name, async () => {
    for (const [index, kinds] of kindsOfSites(round.size, options).entries()) {
      const directory = join(root, clusterNames[index] as string);
      mkdirSync(directory);
      const loadCommand = commandOf(twinLoadProgram());
      sites.push(await Site.start({ kinds, directory, hasAutopilot: round.hasAutopilot, loadCommand }));
    }
    for (const { step, stepName } of steps) {
      if (!(await report.guard(stepName, () => twin.run(stepName, step)))) return;
    }
    report.verdict(`${name}: the members agree`, (await twin.onAllSites((site) => site.compareMembers())).flat());
  });
  await Promise.all(sites.map((site) => site.close()));
  if (!options.keep) removeScratchDir(root);
  return twin.results;
}

const mixedKindOf = ({ mixWith }: Options): ServerKind => mixWith?.[0] ?? 'etcd36';

function kindsOfSites(size: number, options: Options): ServerKind[][] {
  const { reference, serverUnderTest } = options;
  const ours = Array<ServerKind>(size).fill(serverUnderTest);
  const theirs = ours.map(() => reference);
  // While the only older member is replaced, the version of the cluster rises, and that member cannot join again.
  const mixed = ours.map((kind, at) => (at === 1 || at === 2 ? mixedKindOf(options) : kind));
  return size === 3 || 3 * size <= MEMBERS_MAX || options.mixWith !== undefined
    ? [theirs, ours, mixed]
    : [theirs, ours];
}

/** Returns the totals of etcd and of the cluster with this index. */
function totalsOf(results: readonly Result[], index: number): [Figures, Figures] {
  const totalOf = (at: number) => sumOf(results.map(({ outcomes }) => outcomes[at] as Outcome));
  return [totalOf(0), totalOf(index)];
}

/** Prints and judges the figures of one cluster. A pair of faults counts for its second kind, which harms more. */
function compareWithEtcd(all: readonly Result[], index: number, report: Report): void {
  const results = all.filter(({ outcomes }) => index < outcomes.length);
  if (results.length === 0) return;
  const rows = new Map<string, Figures[]>();
  for (const kind of [...faultKinds, 'all']) {
    const steps = results.filter(({ step }) => kind === 'all' || step.faults.at(-1)?.kind === kind);
    if (steps.length > 0) rows.set(`${kind} (${steps.length})`, totalsOf(steps, index));
  }
  const faultCount = results.flatMap(({ step }) => step.faults).length;
  const calls = results.reduce((sum, { outcomes }) => sum + (outcomes[index]?.calls ?? 0), 0);
  report.note(
    `${faultCount} faults, ${calls} calls on each cluster; etcd / ${clusterNames[index]}:\n${formatTable(rows)}`,
  );
  const [etcd, other] = totalsOf(results, index);
  report.verdict(`twin: the ${clusterNames[index]} cluster is no worse in total`, worseMeasures(other, etcd));
}

/** Runs one schedule of faults on etcd, on the server under test and on a mixed cluster, and compares the harm. */
export async function runTwinSuite(options: Options, report: Report): Promise<void> {
  const servers = [options.reference, mixedKindOf(options)].map(serverProgram);
  if (report.lacks('suite twin', ...servers, twinLoadProgram(), programOnPath('strace'), ...volumePrograms())) return;
  const results: Result[] = [];
  for (const round of options.quick ? [quickRound] : drawRounds(options)) {
    const name = `twin, ${round.size} members ${round.hasAutopilot ? 'with' : 'without'} autopilot`;
    results.push(...(await runRound(name, round, options, report)));
  }
  if (results.length === 0) return;
  for (const index of [1, 2]) compareWithEtcd(results, index, report);
  if (options.serverUnderTest === options.reference) {
    const sameClusters = mixedKindOf(options) === options.reference ? 3 : 2;
    report.note(formatSpreads(results.map(({ outcomes }) => outcomes.slice(0, sameClusters))));
  }
  if (options.serverUnderTest !== 'quorate') return;
  const frozen = results.filter(({ step: { faults } }) => faults.length === 1 && faults[0]?.kind === 'frozen volume');
  const [, { lostLeases }] = totalsOf(frozen, 1);
  if (frozen.length > 0)
    report.verdict('twin: one frozen volume costs no lease', lostLeases === 0 ? [] : [`${lostLeases} are lost`]);
  if (results.length < LONG_RUN_STEPS) return;
  const [etcd, ours] = totalsOf(results, 1);
  const excess = ours.lostLeases < etcd.lostLeases ? [] : [`${ours.lostLeases} against ${etcd.lostLeases}`];
  report.verdict('twin: Quorate loses fewer leases than etcd', excess);
}
