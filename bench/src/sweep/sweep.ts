import { type Cost, interfacesOf, measureScene } from './measure.ts';
import { type Costs, formatReport, formatResult, heading, type Result } from './report.ts';
import type { Interface, Row } from './row.ts';
import { type Stage, startStage, type Target } from './stage.ts';

export interface SweepOptions {
  readonly seed: number;
  readonly rounds: number;
  readonly hasEtcd: boolean;
  /** Limits the run to these interfaces and to `limited`, which adds the member with a memory limit. */
  readonly via: readonly string[] | undefined;
}

const largeFactor = 10;

/** Times the rows, and prints each result at once and all of them at the end. */
export async function sweep(rows: readonly Row[], options: SweepOptions): Promise<Result[]> {
  const isChosen = (name: string): boolean => options.via?.includes(name) ?? true;
  const stages = new Map<Target, Stage>();
  const results: Result[] = [];

  const measure = async (target: Target, row: Row): Promise<Map<Interface, Costs>> => {
    const stage = stages.get(target) ?? (await startStage(target));
    stages.set(target, stage);
    const scene = { seed: options.seed, rounds: options.rounds, interfaces: interfacesOf(row).filter(isChosen) };
    try {
      const large = await measureScene(stage, row, { ...scene, size: row.size * largeFactor, isLarge: true });
      const usual = await measureScene(stage, row, { ...scene, size: row.size, isLarge: false });
      return new Map([...usual].map(([via, cost]) => [via, { usual: cost, large: large.get(via) as Cost }]));
    } catch (error) {
      console.log(`FAILED: ${row.name}, on ${target}: ${error instanceof Error ? error.message : error}`);
      process.exitCode = 1;
      // The state of this member is unknown.
      stages.delete(target);
      await stage.close();
      return new Map();
    }
  };

  console.log(heading);
  for (const row of rows.filter((one) => interfacesOf(one).some(isChosen))) {
    const { subject = 'member' } = row;
    const etcd = row.isQuorateOnly || !options.hasEtcd ? undefined : await measure('etcd', row);
    // A member's memory limit does not change the work of a tool.
    const targets: Target[] = subject !== 'tool' && isChosen('limited') ? ['quorate', 'limited'] : ['quorate'];
    for (const target of targets) {
      for (const [via, quorate] of await measure(target, row)) {
        const notes = [...(subject === 'member' ? [via] : []), ...(target === 'limited' ? [target] : [])];
        const result = { name: [row.name, ...notes].join(', '), subject, quorate, etcd: etcd?.get(via) };
        results.push(result);
        console.log(formatResult(result));
      }
    }
  }
  for (const stage of stages.values()) await stage.close();
  console.log(`\nseed ${options.seed}, the worst first:\n${formatReport(results)}`);
  return results;
}
