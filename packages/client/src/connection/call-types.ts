import type { Clock, Random } from '@quorate/base';
import type { CancelSignal } from '../cancel-signal.ts';
import type { Warnings } from '../warnings.ts';
import type { Beginnings } from '../watch/beginnings.ts';
import type { Balancer } from './balancer.ts';
import type { TokenSource } from './token-source.ts';

/** Options that every call has. */
export interface CallOptions {
  /** The time until the call fails, in which the client may try it several times. The default is that of the client. */
  readonly timeoutMs?: number | undefined;
  /**
   * Cancels the call, which then rejects with the reason of the signal. A server may have processed a write
   * nevertheless.
   */
  readonly signal?: CancelSignal | undefined;
}

/** The options of calls that the client may send again. */
export interface RepeatableCallOptions extends CallOptions {
  /** Is called before the client sends the request again although a server may have processed it. */
  readonly onRepeat?: (() => void) | undefined;
}

/** How the client treats a call that fails. */
export interface CallPolicy {
  /** The request changes something. If its response is lost, its outcome is unknown. */
  readonly isWrite: boolean;
  /** The request may be processed twice, so that the client can send it again after a lost response. */
  readonly isRepeatable: boolean;
  /**
   * A member without a leader rejects the call at once. Otherwise the call would wait there, while another member may
   * have one.
   */
  readonly needsLeader: boolean;
  /**
   * Any error of a server ends the call, also one that another server, or the same one a moment later, might not have.
   * Only learners are passed over, as etcd's client does.
   */
  readonly acceptsErrors?: true;
  /**
   * The client sends the request again after this time, and then after twice the time. A member that has lost the
   * leader lets a write wait for several seconds, even if there is a new leader.
   */
  readonly repeatMs?: number;
}

export interface CallerParts {
  readonly clock: Clock;
  readonly random: Random;
  readonly balancer: Balancer;
  readonly tokens: TokenSource;
  readonly beginnings: Beginnings;
  readonly warnings: Warnings;
  readonly defaultTimeoutMs: number;
}
