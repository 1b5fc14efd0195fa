import {
  type ClientStream,
  type GrpcClient,
  GrpcStatus,
  type RequestMetadata,
  type UnaryCallback,
} from '@quorate/transport';

export interface UpstreamOptions {
  readonly metadata: RequestMetadata;
  /** The default is no timeout. */
  readonly timeoutMs?: number;
}

/** The proxy does not need the response headers of a stream. */
export type UpstreamStream = Omit<ClientStream, 'onHeaders'>;

export interface Cancellable {
  cancel(): void;
}

/** Sends calls to the servers of the proxy. */
export interface Upstream {
  /** `request` must not change until the call has ended. The callback is never called before this method returns. */
  unary(path: string, request: Uint8Array, options: UpstreamOptions, callback: UnaryCallback): Cancellable;
  /** The caller must set the callbacks of the stream synchronously. */
  stream(path: string, options: UpstreamOptions): UpstreamStream;
}

/** The pool uses only this part of a gRPC client. */
export type PooledClient = Pick<GrpcClient, 'unaryCallback' | 'stream' | 'isReady' | 'connect' | 'close'>;

/**
 * Uses several endpoints in turn. A call uses an endpoint with an open connection. If there is none, it tries each
 * endpoint once. Only a call that was not sent is retried. A server may have executed any other call, so the caller
 * must decide.
 */
export class EndpointPool implements Upstream {
  private readonly clients = new Map<string, PooledClient>();
  private readonly openClient: (endpoint: string) => PooledClient;
  private order: readonly string[] = [];
  private nextIndex = 0;

  /** @param openClient creates the client of an endpoint `host:port` */
  constructor(openClient: (endpoint: string) => PooledClient, endpoints: readonly string[]) {
    this.openClient = openClient;
    this.setEndpoints(endpoints);
  }

  get endpoints(): readonly string[] {
    return this.order;
  }

  /** Replaces the endpoints, unless the list is empty. Calls to removed endpoints fail, because their clients close. */
  setEndpoints(endpoints: readonly string[]): void {
    if (endpoints.length === 0) return;
    this.order = [...new Set(endpoints)];
    for (const [endpoint, client] of this.clients) {
      if (this.order.includes(endpoint)) continue;
      this.clients.delete(endpoint);
      client.close();
    }
  }

  unary(path: string, request: Uint8Array, options: UpstreamOptions, callback: UnaryCallback): Cancellable {
    let current: { abandon(code: number, message: string): void } | undefined;
    let attempts = 0;
    const attempt = () => {
      attempts++;
      current = this.next().unaryCallback(path, request, options, (code, message, response, unprocessed) => {
        if (unprocessed === 'unsent' && attempts < this.order.length) attempt();
        else callback(code, message, response, unprocessed);
      });
    };
    attempt();
    return { cancel: () => current?.abandon(GrpcStatus.cancelled, 'context canceled') };
  }

  stream(path: string, options: UpstreamOptions): UpstreamStream {
    return this.next().stream(path, options);
  }

  close(): void {
    for (const client of this.clients.values()) client.close();
    this.clients.clear();
  }

  private next(): PooledClient {
    const { order } = this;
    for (let step = 0; step < order.length; step++) {
      const client = this.clients.get(order[(this.nextIndex + step) % order.length] as string);
      if (client === undefined || !client.isReady) continue;
      this.nextIndex = (this.nextIndex + step + 1) % order.length;
      return client;
    }
    const endpoint = order[this.nextIndex % order.length] as string;
    this.nextIndex = (this.nextIndex + 1) % order.length;
    const client = this.clients.getOrInsertComputed(endpoint, () => this.openClient(endpoint));
    return client;
  }
}
