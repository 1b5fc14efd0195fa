import type { Init, Method } from '@quorate/api';
import type { GrpcClient } from '@quorate/transport';
import { call, type Metadata, openStream } from '../calls.ts';

/** The ways in which a request reaches a member. */
export type Interface = 'grpc' | 'json' | 'proxy';

/** Sends requests through one interface. */
export interface Wire {
  /** `HOST:PORT` of the member, or of the proxy. */
  readonly address: string;
  call<Q, A>(method: Method<Q, A>, request: Init<Q>): Promise<A>;
  /**
   * Opens a stream and sends all its requests at once. With JSON a stream has only one request, because etcd's gateway
   * stops reading at the first response.
   */
  open<Q, A>(method: Method<Q, A>, requests: readonly Init<Q>[]): Responses<A>;
  /** Returns a wire whose requests carry this token. */
  withToken(token: string): Wire;
}

/** The responses of an open stream. Their bytes are valid only during the call of the reader. */
export class Responses<A> {
  readonly close: () => void;
  private reader: { isLast: (response: A) => boolean; settle: (error?: Error) => void } | undefined;
  private end: Error | 'ok' | undefined;

  constructor(close: () => void) {
    this.close = close;
  }

  /**
   * Passes each response to `isLast` until it returns true. Responses are dropped while nobody reads, so call this
   * method before the action that causes them.
   */
  readUntil(isLast: (response: A) => boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      this.reader = { isLast, settle: (error) => (error === undefined ? resolve() : reject(error)) };
      if (this.end !== undefined) this.finish(this.end);
    });
  }

  /** Reads responses until the sum of their weights is at least `total`. */
  count(total: number, weigh: (response: A) => number = () => 1): Promise<void> {
    let sum = 0;
    return this.readUntil((response) => {
      sum += weigh(response);
      return sum >= total;
    });
  }

  push(response: A): void {
    if (this.reader?.isLast(response)) this.takeReader()?.settle();
  }

  finish(end: Error | 'ok'): void {
    this.end ??= end;
    this.takeReader()?.settle(end === 'ok' ? new Error('the stream has ended too early') : end);
  }

  private takeReader(): Responses<A>['reader'] {
    const { reader } = this;
    this.reader = undefined;
    return reader;
  }
}

export function grpcWire(client: GrpcClient, address: string, metadata: Metadata = []): Wire {
  return {
    address,
    call: (method, request) => call(client, method, request, metadata),
    open<Q, A>(method: Method<Q, A>, requests: readonly Init<Q>[]): Responses<A> {
      const responses = new Responses<A>(() => stream.cancel());
      const { stream, send } = openStream(client, method, (response) => responses.push(response), metadata);
      stream.onEnd(({ code, message }) => responses.finish(code === 0 ? 'ok' : new Error(message)));
      for (const request of requests) send(request);
      if (!method.clientStreaming) stream.end();
      return responses;
    },
    withToken: (token) => grpcWire(client, address, [['token', token]]),
  };
}
