import type { Clock, Random } from '@quorate/base';
import type { CancelSignal } from '../cancel-signal.ts';
import type { Warnings } from '../warnings.ts';
import type { Balancer } from './balancer.ts';
import type { Beginnings } from './beginnings.ts';
import type { FunctionScopes } from './function-scopes.ts';
import type { PendingCalls } from './pending-calls.ts';
import type { TokenSource } from './token-source.ts';

/** Options that every call has. */
export interface CallOptions {
  /**
   * The time until the call fails. The client may make several attempts within this time. The default is the timeout of
   * the client.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Cancels the call, which then rejects with the reason of the signal. A server may still have processed a cancelled
   * write.
   */
  readonly signal?: CancelSignal | undefined;
}

/** The options of calls that the client may send again. */
export interface RepeatableCallOptions extends CallOptions {
  /** The client calls this function before it resends a request that a server may already have processed. */
  readonly onRepeat?: (() => void) | undefined;
  /**
   * The client sends nothing after this time of its clock. A request that is sent in time still gets the whole timeout
   * for its response, because its outcome would otherwise often be unknown.
   * @internal
   */
  readonly sendByMs?: number | undefined;
}

/** How the client treats a call that fails. */
export interface CallPolicy {
  /** True if the request changes data. If the response is lost, the outcome of the request is unknown. */
  readonly isWrite: boolean;
  /** True if a server may safely process the request twice. The client can then resend it after a lost response. */
  readonly isRepeatable: boolean;
  /**
   * If true, a member without a leader rejects the call at once. Otherwise the call waits at that member, even if
   * another member has a leader.
   */
  readonly needsLeader: boolean;
  /**
   * If true, any error from a server ends the call, even if a retry or another server might succeed. The exception is a
   * rejection by a learner: the client then tries another member, as etcd's client does.
   */
  readonly acceptsErrors?: true;
  /**
   * The client resends the request after this time, and doubles the time for each further attempt. The reason is that a
   * member that has lost its leader keeps a write waiting for several seconds, even if there is a new leader.
   */
  readonly repeatMs?: number;
}

export interface CallerParts {
  readonly clock: Clock;
  readonly random: Random;
  readonly balancer: Balancer;
  readonly tokens: TokenSource;
  readonly beginnings: Beginnings;
  readonly calls: PendingCalls;
  readonly scopes: FunctionScopes;
  readonly warnings: Warnings;
  readonly defaultTimeoutMs: number;
}
