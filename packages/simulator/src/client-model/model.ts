import type { Lock } from '@quorate/client';
import type { SimulatedCluster } from '../cluster/simulated-cluster.ts';
import type { Violation } from '../history/history.ts';
import { ChangeLog } from './change-log.ts';

/** A lock or a leadership that a program has got. */
export interface Holder {
  readonly name: string;
  readonly lock: Lock;
  /** The cluster at the time of the call. */
  readonly log: ChangeLog;
}

/** The state that the programs and the operator of a run share. */
export class Model {
  cluster: SimulatedCluster;
  /** There is one log for the first cluster, and one for the cluster that replaces it. */
  readonly logs = [new ChangeLog()];
  readonly holders = new Set<Holder>();
  /** The keys of holders that the operator has deleted. */
  readonly deletedKeys = new Set<string>();
  readonly violations: Violation[] = [];
  /** Counts how often each checker has run. */
  readonly checks: Record<string, number> = {};
  /**
   * These checks run when the faults are over and the programs have had time to catch up. The logs are complete then.
   */
  readonly finalChecks: (() => void)[] = [];
  /** The programs begin no more activities. */
  isEnding = false;

  constructor(cluster: SimulatedCluster) {
    this.cluster = cluster;
  }

  get log(): ChangeLog {
    return this.logs.at(-1) as ChangeLog;
  }

  check(checker: string, holds: boolean, text: string): void {
    this.checks[checker] = (this.checks[checker] ?? 0) + 1;
    if (holds) return;
    this.violations.push({ checker, text });
    this.cluster.trace.add(checker, text);
  }

  /** Checks that one of the clusters has had these data keys at the revision. */
  checkState(checker: string, revision: number, state: string): void {
    this.finalChecks.push(() =>
      this.check(
        checker,
        this.logs.some((log) => log.stateAt(revision) === state),
        `no cluster had ${state} at ${revision}`,
      ),
    );
  }

  /** Tells whether the operator may have removed the key of a holder, which then needs a moment to notice it. */
  isDisturbed({ lock, log }: Holder): boolean {
    return log !== this.log || this.deletedKeys.has(lock.key);
  }
}
