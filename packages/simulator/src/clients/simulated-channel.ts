import type { Method } from '@quorate/api';
import type { Timer } from '@quorate/base';
import type { Channel } from '@quorate/client';
import type { Network } from '@quorate/simulated-io';
import { type ClientStream as ClientEnd, type ConnectionObserver, GrpcStatus } from '@quorate/transport';
import type { SimulatedNode } from '../member/simulated-node.ts';
import type { ClientProcess } from './client-process.ts';
import { ClientStream } from './client-stream.ts';
import { statusOf } from './rpc-client.ts';

/** The time until both ends detect a broken connection. */
const brokenAfterMs = 200;
const bytes = { encode: (message: Uint8Array) => message, decode: (message: Uint8Array) => message };

type UnaryCallback = Parameters<Channel['unaryCallback']>[3];

/** A connection of the client library to a node over the simulated network. */
export class SimulatedChannel implements Channel {
  private readonly network: Network;
  private readonly clientProcess: ClientProcess;
  private readonly client: string;
  private readonly node: SimulatedNode;
  private readonly observer: ConnectionObserver;
  private readonly pending = new Set<(code: number, message: string) => void>();
  private stopListening = (): void => {};
  private state: 'idle' | 'ready' | 'lost' = 'idle';
  private readMs = 0;

  constructor(
    { network, clientProcess }: { readonly network: Network; readonly clientProcess: ClientProcess },
    client: string,
    node: SimulatedNode,
    observer: ConnectionObserver,
  ) {
    this.network = network;
    this.clientProcess = clientProcess;
    this.client = client;
    this.node = node;
    this.observer = observer;
  }

  get isReady(): boolean {
    return this.state === 'ready';
  }

  get activeCalls(): number {
    return this.pending.size;
  }

  get lastReadMs(): number {
    return this.readMs;
  }

  connect(): void {
    this.toNode(() => {
      if (!this.node.isAlive || this.node.grpc === undefined) {
        this.toClient(() => this.lose('connection refused'));
        return;
      }
      this.stopListening = this.node.onDown(() => this.toClient(() => this.lose('connection reset')));
      this.toClient(() => {
        if (this.state !== 'idle') return;
        this.state = 'ready';
        this.observer.onReady();
      });
    });
  }

  close(): void {
    this.end(GrpcStatus.cancelled, 'the client was closed');
  }

  private lose(reason: string): void {
    if (this.state === 'lost') return;
    this.end(GrpcStatus.unavailable, reason);
    this.observer.onLost(reason);
  }

  private end(code: number, message: string): void {
    this.state = 'lost';
    this.stopListening();
    for (const finish of [...this.pending]) finish(code, message);
  }

  private toNode(action: () => void): void {
    if (!this.network.sendSegment(this.client, this.node.name, action)) this.breakLater();
  }

  private toClient(action: () => void): void {
    const isSent = this.network.sendSegment(this.node.name, this.client, () =>
      this.receive(() => {
        if (this.state !== 'lost') action();
      }),
    );
    if (!isSent) this.breakLater();
  }

  /** Runs in the process of the client. */
  private receive(action: () => void): void {
    this.clientProcess.at(this.network.scheduler.nowMs, () => {
      this.readMs = this.network.scheduler.nowMs;
      action();
    });
  }

  private breakLater(): void {
    this.clientProcess.at(this.network.scheduler.nowMs + brokenAfterMs, () => this.lose('connection timed out'));
  }

  unaryCallback(
    path: string,
    request: Uint8Array,
    { timeoutMs = Number.POSITIVE_INFINITY, metadata = [] }: Parameters<Channel['unaryCallback']>[2],
    callback: UnaryCallback,
  ): ReturnType<Channel['unaryCallback']> {
    const { network, node } = this;
    let timer: Timer | undefined;
    const finish = (code: number, message: string, response: Uint8Array | null = null) => {
      if (!this.pending.delete(finish)) return;
      timer?.cancel();
      callback(code, message, response);
    };
    this.pending.add(finish);
    if (timeoutMs !== Number.POSITIVE_INFINITY) {
      timer = this.clientProcess.at(network.scheduler.nowMs + timeoutMs, () =>
        finish(GrpcStatus.deadlineExceeded, 'context deadline exceeded'),
      );
    }
    this.toNode(() => {
      node.at(network.scheduler.nowMs, () => {
        const { processNumber, grpc } = node;
        const answer = (code: number, message: string, response: Uint8Array | null) => {
          if (node.isCurrentProcess(processNumber)) this.toClient(() => finish(code, message, response));
        };
        grpc?.local.unary(path, request, { metadata, ...(timer && { timeoutMs }) }).then(
          (response) => answer(GrpcStatus.ok, '', response),
          (error: unknown) => answer(...statusOf(error), null),
        );
      });
    });
    return { abandon: (code: number, message: string) => finish(code, message) } as ReturnType<
      Channel['unaryCallback']
    >;
  }

  stream(path: string, { metadata = [] }: Parameters<Channel['stream']>[1] = {}): ClientEnd {
    const callbacks = { message: (_message: Uint8Array) => {}, end: (_code: number, _text: string) => {} };
    const finish = (code: number, message: string) => {
      if (!this.pending.delete(finish)) return;
      stream.cancel();
      callbacks.end(code, message);
    };
    this.pending.add(finish);
    const handlers = {
      message: (message: Uint8Array) =>
        this.receive(() => {
          if (this.pending.has(finish)) callbacks.message(message);
        }),
      end: (code: number, text: string) => this.receive(() => finish(code, text)),
    };
    const method = { path, request: bytes, response: bytes } as unknown as Method<Uint8Array, Uint8Array>;
    const stream = new ClientStream(this.network, this.client, this.node, method, handlers, metadata);
    return {
      onHeaders: () => {},
      onDrain: () => {},
      onMessage: (callback) => {
        callbacks.message = callback;
      },
      onEnd: (callback) => {
        callbacks.end = (code, message) => callback({ code, message, trailers: undefined as never });
      },
      write: (message) => {
        stream.send(message.slice());
        return true;
      },
      end: () => {},
      cancel: () => finish(GrpcStatus.cancelled, 'context canceled'),
      // The client library reads watches and leases at once, and pauses only snapshots.
      pause: () => {},
      resume: () => {},
    };
  }
}
