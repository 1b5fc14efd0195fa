import type { UpdateTurns } from './keys/update-turns.ts';
import type { Leases } from './leases/leases.ts';
import type { SharedQueues } from './queues/shared-queue.ts';
import type { Warnings } from './warnings.ts';
import type { WatchParts } from './watch/watch-parts.ts';

/** The parts of a client that its key spaces, watches and locks share. */
export interface ClientParts extends WatchParts {
  readonly leases: Leases;
  readonly warnings: Warnings;
  readonly updates: UpdateTurns;
  readonly queues: SharedQueues;
}
