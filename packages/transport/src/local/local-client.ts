import type { ByteSource } from '@quorate/base';
import type { RequestMetadata } from '../client/client-options.ts';
import { emptyMetadata, Metadata } from '../grpc/metadata.ts';
import { GrpcStatus, GrpcStatusError } from '../grpc/status.ts';
import { HeaderField } from '../hpack/header-field.ts';
import type { Peer } from '../http2/byte-stream.ts';
import type { CallBudget } from '../server/call-budget.ts';
import type { Call } from '../server/calls.ts';
import type { Route, RouteTable } from '../server/route.ts';
import type { Cancellation } from './cancellation.ts';
import type { LocalCallContext } from './local-call.ts';
import { type LocalStream, LocalStreamCall } from './local-stream-call.ts';
import { LocalUnaryCall } from './local-unary-call.ts';

export interface LocalCallOptions {
  /** The names are lower case. */
  readonly metadata?: RequestMetadata;
  /** The time until the call must end. By default there is no timeout. */
  readonly timeoutMs?: number;
  /** The client for which the call is made. Its certificate counts as that of the caller. */
  readonly peer?: Peer;
  /** The call that makes this one. */
  readonly parent?: Call;
}

export interface LocalUnaryOptions extends LocalCallOptions {
  /** Cancels the call: it ends with status 1, and its handler is notified. */
  readonly cancellation?: Cancellation;
  /** The budget of the connection to which the response is forwarded. */
  readonly budget?: CallBudget | undefined;
  /** Receives a long response as a source. The call returns no bytes then, when the caller has closed the source. */
  readonly onSource?: (source: ByteSource) => void;
}

const noOptions: LocalUnaryOptions = {};

/**
 * Calls a server's methods from within its process, without a connection. Handlers see no difference: limits,
 * deadlines, cancellation, backpressure and counters are the same, and every call starts in a later turn.
 */
export class LocalClient {
  private readonly context: LocalCallContext;
  private readonly routes: RouteTable;
  private readonly isClosed: () => boolean;

  constructor(host: LocalCallContext, routes: RouteTable, isClosed: () => boolean) {
    this.context = host;
    this.routes = routes;
    this.isClosed = isClosed;
  }

  /**
   * Sends one request and returns the response, which the caller owns. `request` must not change until the call has
   * ended.
   * @throws GrpcStatusError (as a rejection)
   */
  unary(path: string, request: Uint8Array, options: LocalUnaryOptions = noOptions): Promise<Uint8Array> {
    const route = this.find(path, 'unary');
    if (route instanceof GrpcStatusError) return Promise.reject(route);
    return new Promise((resolve, reject) => {
      let removeCallback = (): void => {};
      const call = new LocalUnaryCall(this.context, route, metadataOf(options), this.deadlineOf(options), {
        resolve: (response) => {
          removeCallback();
          resolve(response);
        },
        reject: (error) => {
          removeCallback();
          reject(error);
        },
      });
      const { cancellation, peer, parent, budget } = options;
      call.budget = budget;
      if (peer !== undefined) call.peer = peer;
      call.parent = parent;
      call.onSource = options.onSource;
      if (cancellation !== undefined) {
        removeCallback = cancellation.onCancel(() => call.abandon(GrpcStatus.cancelled, 'context canceled'));
      }
      this.context.clock.defer(() => call.deliver(request));
    });
  }

  /**
   * Opens a stream. The caller sets its callbacks in the same turn. They never run within the caller's own calls.
   * @throws GrpcStatusError if there is no such stream method, or if the server is closed
   */
  stream(path: string, options: LocalCallOptions = noOptions): LocalStream {
    const route = this.find(path, 'stream');
    if (route instanceof GrpcStatusError) throw route;
    const call = new LocalStreamCall(this.context, route, metadataOf(options), this.deadlineOf(options));
    if (options.peer !== undefined) call.peer = options.peer;
    call.parent = options.parent;
    call.meter = route.meterOf?.(call);
    this.context.clock.defer(() => call.open());
    return call.caller;
  }

  private find(path: string, kind: 'unary' | 'stream'): Route | GrpcStatusError {
    if (this.isClosed()) return new GrpcStatusError(GrpcStatus.unavailable, 'the server is closed');
    const route = this.routes.get(path);
    if (route === undefined || route[kind] === null) {
      return new GrpcStatusError(GrpcStatus.unimplemented, this.routes.unknownMessage(path));
    }
    return route;
  }

  private deadlineOf(options: LocalCallOptions): number {
    return options.timeoutMs === undefined ? Number.POSITIVE_INFINITY : this.context.clock.nowMs() + options.timeoutMs;
  }
}

export function metadataOf(options: LocalCallOptions): Metadata {
  const { metadata } = options;
  if (metadata === undefined || metadata.length === 0) return emptyMetadata;
  return new Metadata(metadata.map(([name, value]) => new HeaderField(name, value)));
}
