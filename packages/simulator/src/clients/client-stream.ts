import type { Method } from '@quorate/api';
import type { Network } from '@quorate/simulated-io';
import { GrpcStatus, type LocalStream, type RequestMetadata } from '@quorate/transport';
import type { SimulatedNode } from '../member/simulated-node.ts';

/** The time until both ends detect a broken connection. */
const brokenAfterMs = 200;

export interface StreamHandlers<Response> {
  message(response: Response): void;
  /** The stream has ended. The client receives this once, after the last message. */
  end(code: number, text: string): void;
}

/** A streaming call of a client. Messages arrive in order, or the stream ends. */
export class ClientStream<Request, Response> {
  private readonly network: Network;
  private readonly client: string;
  private readonly node: SimulatedNode;
  private readonly method: Method<Request, Response>;
  private readonly handlers: StreamHandlers<Response>;
  private serverStream: LocalStream | undefined;
  /** The process of the node that the server's end belongs to. */
  processNumber = 0;
  private stopListening = (): void => {};
  private isOver = false;
  /** A message was lost, so the connection delivers nothing more. */
  private isBroken = false;

  constructor(
    network: Network,
    client: string,
    node: SimulatedNode,
    method: Method<Request, Response>,
    handlers: StreamHandlers<Response>,
    credentials?: string | RequestMetadata,
  ) {
    this.network = network;
    this.client = client;
    this.node = node;
    this.method = method;
    this.handlers = handlers;
    this.sendToServer(
      () => this.open(typeof credentials === 'string' ? [['token', credentials]] : (credentials ?? [])),
      () => this.listen(),
    );
  }

  /** A paused node that stops never opens the streams that reached it. */
  private listen(): void {
    this.stopListening = this.node.onDown(() =>
      this.sendToClient(() => this.end(GrpcStatus.unavailable, 'connection reset')),
    );
  }

  /** Runs on the node. */
  private open(metadata: RequestMetadata): void {
    const { node, method } = this;
    if (node.grpc === undefined) {
      this.sendToClient(() => this.end(GrpcStatus.unavailable, 'connection refused'));
      return;
    }
    const stream = node.grpc.local.stream(method.path, { metadata });
    this.serverStream = stream;
    this.processNumber = node.processNumber;
    stream.onMessage((message) => {
      const bytes = message.slice();
      node.answeredMethods.add(method.path);
      this.sendToClient(() => this.handlers.message(method.response.decode(bytes)));
    });
    stream.onEnd((status) => this.sendToClient(() => this.end(status.code, status.message)));
  }

  send(request: Request): void {
    const bytes = this.method.request.encode(request);
    this.sendToServer(() => this.withServerStream((end) => end.write(bytes)));
  }

  /** The client reads nothing for this time. The server buffers its messages. */
  pauseReading(forMs: number): void {
    this.runOnServer((end) => end.pause());
    this.network.scheduler.after(forMs, () => this.runOnServer((end) => end.resume()));
  }

  /** The client cancels the stream; its `end` handler is not called. */
  cancel(): void {
    if (this.isOver) return;
    this.isOver = true;
    this.stopListening();
    this.runOnServer((end) => end.cancel());
  }

  private end(code: number, text: string): void {
    if (this.isOver) return;
    this.isOver = true;
    this.stopListening();
    this.handlers.end(code, text);
  }

  private sendToServer(action: () => void, onArrival = () => {}): void {
    if (this.isOver || this.isBroken) return;
    const { node, network, client } = this;
    const isSent = network.sendSegment(client, node.name, () => {
      if (!node.isAlive) this.end(GrpcStatus.unavailable, 'connection refused');
      else {
        onArrival();
        node.at(network.scheduler.nowMs, action);
      }
    });
    if (!isSent) this.breakConnection();
  }

  private sendToClient(action: () => void): void {
    if (this.isOver || this.isBroken) return;
    const isSent = this.network.sendSegment(this.node.name, this.client, () => {
      if (!this.isOver) action();
    });
    if (!isSent) this.breakConnection();
  }

  private runOnServer(action: (end: LocalStream) => void): void {
    this.node.at(this.network.scheduler.nowMs, () => this.withServerStream(action));
  }

  /** A stream of an earlier process no longer exists. */
  private withServerStream(action: (end: LocalStream) => void): void {
    const { serverStream, node, processNumber } = this;
    if (serverStream !== undefined && node.processNumber === processNumber) action(serverStream);
  }

  /** The connection is broken. Both ends detect that after a while. */
  private breakConnection(): void {
    this.isBroken = true;
    const { scheduler } = this.network;
    scheduler.after(brokenAfterMs, () => {
      if (this.isOver) return;
      this.runOnServer((end) => end.cancel());
      this.end(GrpcStatus.unavailable, 'connection timed out');
    });
  }
}
