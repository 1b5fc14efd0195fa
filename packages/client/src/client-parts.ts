import type { Clock } from '@quorate/base';
import type { Cancellation } from '@quorate/transport';
import type { Caller } from './connection/caller.ts';
import type { UpdateTurns } from './keys/update-turns.ts';
import type { Leases } from './leases/leases.ts';
import type { Warnings } from './warnings.ts';
import type { Beginnings } from './watch/beginnings.ts';
import type { WatchMultiplexer } from './watch/watch-multiplexer.ts';

/** The parts of a client that its key spaces, watches and locks share. */
export interface ClientParts {
  readonly clock: Clock;
  readonly caller: Caller;
  readonly watches: WatchMultiplexer;
  readonly beginnings: Beginnings;
  readonly leases: Leases;
  readonly warnings: Warnings;
  readonly updates: UpdateTurns;
  readonly closing: Cancellation;
}
