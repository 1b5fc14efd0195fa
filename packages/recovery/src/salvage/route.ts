import type { Checkpoint } from './checkpoints.ts';
import type { Rewind } from './find-rewind.ts';
import type { History } from './history.ts';

/** One way to the newest state. */
export interface Route {
  /** The leases, the users and the index come from it. Without it, they are empty or lost. */
  readonly checkpoint: Checkpoint | undefined;
  readonly history: History;
  /** The route applies the entries after this index. Without it, the route uses no log. */
  readonly index: number | undefined;
  readonly rewind?: Rewind | undefined;
  /** A newer checkpoint has all its records too, but no checksums. */
  readonly hasNewer?: boolean;
}
