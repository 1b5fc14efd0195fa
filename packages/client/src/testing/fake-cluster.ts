import { GrpcStatus } from '@quorate/api';
import { SeededRandom } from '@quorate/base';
import { double, ManualClock } from '@quorate/base/testing';
import type { ClientStream, ConnectionObserver, UnaryCallback } from '@quorate/transport';
import { Balancer, type BalancerOptions } from '../connection/balancer.ts';
import { Beginnings } from '../connection/beginnings.ts';
import { Caller } from '../connection/caller.ts';
import type { Channel, ClientDeps } from '../connection/channel.ts';
import { FunctionScopes } from '../connection/function-scopes.ts';
import { PendingCalls } from '../connection/pending-calls.ts';
import { type FetchToken, TokenSource } from '../connection/token-source.ts';
import { Warnings } from '../warnings.ts';

/** The response of a fake server: bytes, a status, or nothing. */
export type FakeResponse = Uint8Array | { readonly code: number; readonly message: string } | 'none';

export interface FakeRequest {
  readonly endpoint: string;
  readonly path: string;
  readonly metadata: Readonly<Record<string, string>>;
}

/** A server that a test controls. */
export interface FakeServer {
  /** False refuses connections, and 'silent' lets them wait. */
  accepts: boolean | 'silent';
  respond: (request: FakeRequest) => FakeResponse;
  delayMs?: ((request: FakeRequest) => number) | undefined;
}

const options: BalancerOptions = {
  nextEndpointMs: 250,
  retryMsMin: 50,
  retryMsMax: 1_000,
  avoidMs: 1_000,
  silentWritesMs: 2_000,
  silentMs: 300,
  probeMs: 350,
  keepaliveMs: 5_000,
};

/** Servers without a network, and a caller that uses them. The clock advances only when the test says so. */
export class FakeCluster {
  readonly clock = new ManualClock();
  readonly servers = new Map<string, FakeServer>();
  /** All requests in their order, without the probes for silent servers. */
  readonly requests: FakeRequest[] = [];
  readonly balancer: Balancer;
  readonly caller: Caller;
  createdChannels = 0;
  openChannels = 0;
  private readonly observers = new Map<string, Set<ConnectionObserver>>();

  constructor(endpoints: readonly string[], fetchToken?: FetchToken) {
    for (const endpoint of endpoints) this.servers.set(endpoint, { accepts: true, respond: () => new Uint8Array(0) });
    const { clock } = this;
    const random = new SeededRandom(1);
    const deps: ClientDeps = { clock, random, openChannel: (endpoint, observer) => this.open(endpoint, observer) };
    this.balancer = new Balancer(deps, endpoints, options);
    const tokens = new TokenSource(fetchToken);
    this.caller = new Caller({
      clock,
      random,
      balancer: this.balancer,
      tokens,
      beginnings: new Beginnings(),
      calls: new PendingCalls(clock),
      scopes: new FunctionScopes(undefined),
      warnings: new Warnings(),
      defaultTimeoutMs: 10_000,
    });
  }

  server(endpoint: string): FakeServer {
    return this.servers.get(endpoint) as FakeServer;
  }

  /** Closes the connections to a server. */
  disconnect(endpoint: string): void {
    for (const observer of this.observers.get(endpoint) ?? []) observer.onLost('connection reset');
    this.observers.get(endpoint)?.clear();
  }

  private open(endpoint: string, observer: ConnectionObserver): Channel {
    const { clock, requests } = this;
    const server = this.server(endpoint);
    const observers = this.observers.getOrInsertComputed(endpoint, () => new Set());
    const pending = new Set<UnaryCallback>();
    let lastReadMs = 0;
    let isClosed = false;
    this.createdChannels++;
    this.openChannels++;
    return {
      isReady: true,
      get activeCalls() {
        return pending.size;
      },
      get lastReadMs() {
        return lastReadMs;
      },
      connect: () =>
        clock.defer(() => {
          if (isClosed || server.accepts === 'silent') return;
          if (!server.accepts) {
            observer.onLost('connection refused');
            return;
          }
          observers.add(observer);
          lastReadMs = clock.nowMs();
          observer.onReady();
        }),
      close: () => {
        if (!isClosed) this.openChannels--;
        isClosed = true;
        observers.delete(observer);
        for (const callback of pending) callback(GrpcStatus.Canceled, 'the client was closed', null);
        pending.clear();
      },
      unaryCallback: (path, _request, { metadata = [], timeoutMs = 0 }, callback) => {
        const request = { endpoint, path, metadata: Object.fromEntries(metadata) };
        if (!path.includes('Health')) requests.push(request);
        const finish = (code: number, message: string, response: Uint8Array | null) => {
          if (!pending.delete(callback)) return;
          timer.cancel();
          callback(code, message, response);
        };
        pending.add(callback);
        const timer = clock.setTimer(timeoutMs, () =>
          finish(GrpcStatus.DeadlineExceeded, 'context deadline exceeded', null),
        );
        const respond = () => {
          const response = server.respond(request);
          if (response === 'none') return;
          lastReadMs = clock.nowMs();
          if (response instanceof Uint8Array) finish(GrpcStatus.OK, '', response);
          else finish(response.code, response.message, null);
        };
        if (server.delayMs === undefined) clock.defer(respond);
        else clock.setTimer(server.delayMs(request), respond);
        return { abandon: (code: number, message: string) => finish(code, message, null) } as ReturnType<
          Channel['unaryCallback']
        >;
      },
      // A stream gets no response, and lasts until the channel is closed.
      stream: () =>
        double<ClientStream>({
          onMessage: () => {},
          onEnd: (onEnd) => void pending.add((code, message) => onEnd(double({ code, message }))),
        }),
    };
  }
}
