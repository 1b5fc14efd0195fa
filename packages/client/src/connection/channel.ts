import type { Clock, Random } from '@quorate/base';
import type { ConnectionObserver, GrpcClient } from '@quorate/transport';

/** The part of a gRPC client that this package uses. A channel has at most one connection. */
export type Channel = Pick<
  GrpcClient,
  'unaryCallback' | 'stream' | 'connect' | 'close' | 'activeCalls' | 'lastReadMs' | 'isReady'
>;

/** The part of Node's `AsyncLocalStorage` that this package uses. */
export interface AsyncContext {
  run<Result>(store: unknown, action: () => Result): Result;
  getStore(): unknown;
}

/** The environment of a client. */
export interface ClientDeps {
  readonly clock: Clock;
  readonly random: Random;
  /**
   * With this context, the client rejects the writes that come from the function of `atomically` or `update`. Each
   * client needs its own context.
   */
  readonly context?: AsyncContext;
  /** Creates a channel to an endpoint. The channel does not connect until the client asks for a connection. */
  readonly openChannel: (endpoint: string, observer: ConnectionObserver) => Channel;
}
