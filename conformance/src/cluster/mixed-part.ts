import type { ServerKind } from '@quorate/harness';
import type { LiveCluster } from './live-cluster.ts';

/** The context of one part. */
export interface MixedRun {
  /** The kind of etcd in this run. */
  readonly etcdKind: ServerKind;
  readonly kindUnderTest: ServerKind;
  readonly seed: number;
  /** Starts a cluster under load, runs `body` and stops the cluster. */
  with(
    kinds: readonly ServerKind[],
    body: (live: LiveCluster) => Promise<void>,
    extraArgs?: (kind: ServerKind) => readonly string[],
  ): Promise<void>;
}

export interface MixedPart {
  readonly name: string;
  /** Tells whether the quick form includes this part. */
  readonly quick: boolean;
  readonly run: (run: MixedRun) => Promise<void>;
}
