import { latin1FromBytes, latin1ToBytes, type Random } from '@quorate/base';
import { chance, pick, sourceOf } from '@quorate/simulated-io';
import { History } from '../autopilot-model/history.ts';
import { SimulatedCluster, type SimulationDeps } from '../cluster/simulated-cluster.ts';
import type { Violation } from '../history/history.ts';
import { defaultScenario } from '../scenario-file.ts';
import { KeyHistory } from './key-history.ts';

export const checkpointAgeMs = 800;
export const scrubIntervalMs = 600;

/** A cluster with the settings of a seed, and the results of the checkers. */
export class DiskCluster {
  readonly cluster: SimulatedCluster;
  readonly random: Random;
  readonly hasAutopilot: boolean;
  readonly scrubs: boolean;
  readonly keys = new KeyHistory();
  readonly checks: Record<string, number> = {};
  isRestored = false;
  /** The violations that count, once a disk has dropped the end of a log without a trace. */
  afterSilentLoss: Violation[] | undefined;

  constructor(seed: number, deps: SimulationDeps) {
    const random = sourceOf(seed, 'disks');
    this.random = random;
    const members = chance(random, 0.06) ? pick(random, [2, 2, 5]) : pick(random, [1, 1, 3]);
    this.hasAutopilot = chance(random, 0.35);
    this.scrubs = chance(random, 0.4);
    const hasShortLogs = chance(random, 0.6);
    const batchInterval = pick(random, [undefined, undefined, '100ms', '100ms', '300ms']);
    const flags = [
      ...['--heartbeat-interval=100', '--election-timeout=500', '--max-snapshots=2'],
      ...(this.hasAutopilot ? ['--autopilot'] : []),
      ...(this.scrubs ? [`--scrub-interval=${scrubIntervalMs}ms`] : []),
      ...(batchInterval === undefined ? [] : [`--backend-batch-interval=${batchInterval}`]),
      ...(hasShortLogs
        ? [`--snapshot-count=${pick(random, [8, 25])}`, '--snapshot-catchup-entries=5', '--max-wals=1']
        : []),
    ];
    const each = <Value>(value: Value): Value[] => Array(members).fill(value);
    const scenario = {
      ...defaultScenario(members),
      seed,
      members,
      flags: each(flags),
      walSegmentBytes: each(pick(random, [2_048, 8_192, 32_768])),
      compactEveryEntries: each(hasShortLogs ? 10 : 1_000),
    };
    this.cluster = new SimulatedCluster(scenario, deps);
    const caches = chance(random, 0.5)
      ? { pageCacheBytes: 0, recordCacheSlots: 2 }
      : { pageCacheBytes: 1 << 20, recordCacheSlots: 256 };
    const sign = (text: string) => latin1FromBytes(deps.sha1(latin1ToBytes(text)));
    for (const node of this.cluster.nodes) {
      node.tuning = { checkpointAgeMs, purgeEveryMs: 300, caches };
      if (this.hasAutopilot) node.joinToken = { sign, verify: (text, signature) => sign(text) === signature };
    }
    this.beginHistory();
    this.count(`cluster of ${members}`);
  }

  beginHistory(): void {
    const history = new History('the cluster', this.cluster.violations);
    this.cluster.checkersOf = () => history;
  }

  get violations(): Violation[] {
    return this.afterSilentLoss ?? this.cluster.violations;
  }

  count(situation: string): void {
    this.checks[situation] = (this.checks[situation] ?? 0) + 1;
  }

  check(checker: string, holds: boolean, text: string): void {
    if (!holds) this.cluster.violations.push({ checker, text });
  }

  /** From now on, only the checks that go to {@link afterSilentLoss} count. */
  endPromises(situation: string): void {
    if (this.afterSilentLoss !== undefined) return;
    this.afterSilentLoss = [...this.cluster.violations];
    this.cluster.trace.add('simulator', situation);
    this.count(situation);
  }

  /** @returns false after the time limit */
  async until(condition: () => boolean, limitMs: number): Promise<boolean> {
    const { scheduler } = this.cluster;
    const endMs = scheduler.nowMs + limitMs;
    while (!condition() && scheduler.nowMs < endMs && this.afterSilentLoss === undefined) await scheduler.delay(50);
    return condition();
  }
}
