import type { Method } from '@quorate/api';
import type { Clock, Random } from '@quorate/base';
import { withCallerStack } from '../caller-stack.ts';
import type { CancelSignal } from '../cancel-signal.ts';
import { type KnownOptions, knownOptions } from '../known-options.ts';
import type { Warnings } from '../warnings.ts';
import type { Beginnings } from '../watch/beginnings.ts';
import type { Balancer } from './balancer.ts';
import { StreamCall, type StreamHandlers } from './stream-call.ts';
import type { TokenSource } from './token-source.ts';
import { UnaryCall } from './unary-call.ts';

/** Options that every call has. */
export interface CallOptions {
  /** The time until the call fails, in which the client may try it several times. The default is that of the client. */
  readonly timeoutMs?: number | undefined;
  /** Cancels the call, which then rejects with the reason of the signal. A server may have processed a write nevertheless. */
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
  /** A member without a leader rejects the call at once. Otherwise the call would wait there, while another member may have one. */
  readonly needsLeader: boolean;
  /**
   * Any error of a server ends the call, also one that another server, or the same one a moment later, might not have. Only learners are
   * passed over, as etcd's client does.
   */
  readonly acceptsErrors?: true;
  /**
   * The client sends the request again after this time, and then after twice the time. A member that has lost the leader lets a write wait for
   * several seconds, even if there is a new leader.
   */
  readonly repeatMs?: number;
}

/** How the client treats the usual kinds of requests. */
export const callPolicies = {
  read: { isWrite: false, isRepeatable: true, needsLeader: true },
  localRead: { isWrite: false, isRepeatable: true, needsLeader: false },
  write: { isWrite: true, isRepeatable: false, needsLeader: true },
  repeatableWrite: { isWrite: true, isRepeatable: true, needsLeader: true, repeatMs: 1_000 },
} as const satisfies Record<string, CallPolicy>;

const noCallOptions: CallOptions = {};

export interface CallerParts {
  readonly clock: Clock;
  readonly random: Random;
  readonly balancer: Balancer;
  readonly tokens: TokenSource;
  readonly beginnings: Beginnings;
  readonly warnings: Warnings;
  readonly defaultTimeoutMs: number;
}

/** Sends the calls of a client to the cluster. */
export class Caller {
  readonly parts: CallerParts;

  constructor(parts: CallerParts) {
    this.parts = parts;
  }

  /** Sends a request and returns the encoded response, which the caller owns. `request` must not change until then. */
  send(
    path: string,
    request: Uint8Array,
    policy: CallPolicy,
    options: RepeatableCallOptions = noCallOptions,
  ): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      new UnaryCall(this.parts, { path, request, policy, options }, resolve, reject).start();
    });
  }

  /** Sends a request and returns the response. */
  async call<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    policy: CallPolicy,
    options?: RepeatableCallOptions,
  ): Promise<Response> {
    try {
      return method.response.decode(await this.send(method.path, method.request.encode(request), policy, options));
    } catch (error) {
      throw withCallerStack(error);
    }
  }

  /** Does the same with options that come straight from the program. */
  checkedCall<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    policy: CallPolicy,
    options: CallOptions | undefined,
    known: KnownOptions = knownOptions.call,
  ): Promise<Response> {
    this.parts.warnings.checkOptions(method.name, options, known);
    return this.call(method, request, policy, options);
  }

  /** Creates a stream, which `start` opens. */
  stream(path: string, handlers: StreamHandlers): StreamCall {
    return new StreamCall(this.parts, path, handlers);
  }
}
