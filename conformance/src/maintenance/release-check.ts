import type { Need, ServerKind } from '@quorate/harness';
import type { Cluster } from '../support/cluster.ts';

/** A move between Quorate and other releases of etcd. The check has no reference, and fails by throwing an error. */
export interface ReleaseCheck {
  readonly name: string;
  readonly needs: () => readonly Need[];
  /** Returns the kinds of the members at the start. */
  readonly kinds: () => readonly ServerKind[];
  readonly args: (kind: ServerKind) => readonly string[];
  /** @param directory for other files of the check */
  readonly run: (cluster: Cluster, directory: string) => Promise<void>;
}
