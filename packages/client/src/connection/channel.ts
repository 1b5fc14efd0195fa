import type { Clock, Random } from '@quorate/base';
import type { ConnectionObserver, GrpcClient } from '@quorate/transport';

/** The part of a gRPC client that this package uses. A channel has at most one connection. */
export type Channel = Pick<
  GrpcClient,
  'unaryCallback' | 'stream' | 'connect' | 'close' | 'activeCalls' | 'lastReadMs' | 'isReady'
>;

/** The environment of a client. */
export interface ClientDeps {
  readonly clock: Clock;
  readonly random: Random;
  /** Creates a channel to an endpoint. The channel does not connect until the client asks for a connection. */
  readonly openChannel: (endpoint: string, observer: ConnectionObserver) => Channel;
}
