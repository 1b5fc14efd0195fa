import type { Clock } from '@quorate/base';
import type { Cancellation } from '@quorate/transport';
import type { Beginnings } from '../connection/beginnings.ts';
import type { Caller } from '../connection/caller.ts';
import type { WatchMultiplexer } from './watch-multiplexer.ts';

/** The parts of a client that a watch uses. */
export interface WatchParts {
  readonly clock: Clock;
  readonly caller: Caller;
  readonly watches: WatchMultiplexer;
  readonly beginnings: Beginnings;
  readonly closing: Cancellation;
}
