import type { ServerKind } from '@quorate/harness';
import type { LiveCluster } from './live-cluster.ts';

/** The context of one part. */
export interface MixedRun {
  /** The kind of etcd in this run. */
  readonly etcdKind: ServerKind;
  readonly kindUnderTest: ServerKind;
}

export interface MixedPart {
  readonly name: string;
  /** Tells whether the quick form includes this part. */
  readonly quick: boolean;
  readonly kinds: (run: MixedRun) => readonly ServerKind[];
  readonly extraArgs?: (kind: ServerKind) => readonly string[];
  /** Gets a cluster under load, whose members have these kinds. */
  readonly run: (live: LiveCluster, run: MixedRun) => Promise<void>;
}

export const onlyEtcd = ({ etcdKind }: MixedRun): ServerKind[] => [etcdKind, etcdKind, etcdKind];
export const amongEtcd = ({ etcdKind, kindUnderTest }: MixedRun): ServerKind[] => [etcdKind, kindUnderTest, etcdKind];
