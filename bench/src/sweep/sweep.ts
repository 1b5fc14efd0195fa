import { type Cost, inScene, interfacesOf, measureScene } from './measure.ts';
import { profileOperation } from './profile.ts';
import { type Costs, formatReport, formatResult, heading, missesGoal, type Result } from './report.ts';
import type { Row } from './row.ts';
import { type Stage, startStage, type Target } from './stage.ts';
import type { Interface } from './wire.ts';

export interface SweepOptions {
  readonly seed: number;
  readonly rounds: number;
  readonly hasEtcd: boolean;
  /** Limits the run to these interfaces. The name `limited` adds the member with a memory limit. */
  readonly via: readonly string[] | undefined;
  /** Adds a profile to each result that misses a goal. */
  readonly hasProfiles: boolean;
}

interface Miss {
  readonly target: Target;
  readonly row: Row;
  readonly results: readonly (readonly [Interface, Result])[];
}

const largeFactor = 10;

/** Times the rows. Prints each result at once, and all results at the end. */
export async function sweep(rows: readonly Row[], options: SweepOptions): Promise<Result[]> {
  const { seed } = options;
  const isChosen = (name: string): boolean => options.via?.includes(name) ?? true;
  const stages = new Stages();
  const all: Result[] = [];
  const misses: Miss[] = [];
  console.log(heading);
  for (const row of rows) {
    const { subject = 'member' } = row;
    const interfaces = interfacesOf(row).filter(isChosen);
    if (interfaces.length === 0) continue;
    const measure = (target: Target) => stages.use(target, row, (stage) => measureRow(stage, row, interfaces, options));
    const etcd = row.isQuorateOnly || !options.hasEtcd ? undefined : await measure('etcd');
    // A member's memory limit does not change the work of a tool.
    const targets: Target[] = subject !== 'tool' && isChosen('limited') ? ['quorate', 'limited'] : ['quorate'];
    for (const target of targets) {
      const results = [...((await measure(target)) ?? [])].map(([via, quorate]): [Interface, Result] => {
        const notes = [...(subject === 'member' ? [via] : []), ...(target === 'limited' ? [target] : [])];
        return [via, { name: [row.name, ...notes].join(', '), subject, quorate, etcd: etcd?.get(via) }];
      });
      for (const [, result] of results) console.log(formatResult(result));
      all.push(...results.map(([, result]) => result));
      misses.push({ target, row, results: results.filter(([, result]) => missesGoal(result)) });
    }
  }
  // The profiler could slow down the rows after it, so it comes last.
  for (const miss of misses) if (options.hasProfiles && miss.results.length > 0) await addProfiles(stages, miss, seed);
  await stages.close();
  console.log(`\nseed ${seed}, the worst first:\n${formatReport(all)}`);
  return all;
}

async function measureRow(
  stage: Stage,
  row: Row,
  interfaces: readonly Interface[],
  { seed, rounds }: SweepOptions,
): Promise<Map<Interface, Costs>> {
  const large = await measureScene(stage, row, {
    seed,
    rounds,
    interfaces,
    size: row.size * largeFactor,
    isLarge: true,
  });
  const usual = await measureScene(stage, row, { seed, rounds, interfaces, size: row.size, isLarge: false });
  return new Map([...usual].map(([via, cost]) => [via, { usual: cost, large: large.get(via) as Cost }]));
}

function addProfiles(stages: Stages, { target, row, results }: Miss, seed: number): Promise<void> {
  return stages.use(target, row, (stage) =>
    inScene(stage, row, { seed, size: row.size * largeFactor }, async (operation) => {
      for (const [via, result] of results) result.profile = await profileOperation(stage, row, operation, via);
    }),
  );
}

/** Starts each member when a row first needs it, and replaces it after a failure, which leaves its state unknown. */
class Stages {
  private readonly running = new Map<Target, Stage>();

  /** Reports a failure, and then returns undefined. */
  async use<T>(target: Target, row: Row, work: (stage: Stage) => Promise<T>): Promise<T | undefined> {
    const stage = this.running.get(target) ?? (await startStage(target));
    this.running.set(target, stage);
    try {
      return await work(stage);
    } catch (error) {
      console.log(`FAILED: ${row.name}, on ${target}: ${error instanceof Error ? error.message : error}`);
      process.exitCode = 1;
      this.running.delete(target);
      await stage.close();
      return undefined;
    }
  }

  async close(): Promise<void> {
    for (const stage of this.running.values()) await stage.close();
  }
}
