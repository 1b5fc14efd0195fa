import type { Random } from '@quorate/base';
import type { SimulatedCluster } from '../cluster/simulated-cluster.ts';
import type { SimulatedNode } from '../member/simulated-node.ts';
import type { TrialClient } from './trial-client.ts';

/** What the steps of a trial use. */
export interface TrialContext {
  readonly cluster: SimulatedCluster;
  readonly client: TrialClient;
  readonly random: Random;
  /** Waits for a leader other than `former`. */
  leader(former?: SimulatedNode): Promise<SimulatedNode>;
  othersThan(node: SimulatedNode): SimulatedNode[];
  /** Counts the promise, and reports a violation unless it holds. */
  check(promise: string, holds: boolean, text: string): void;
}
