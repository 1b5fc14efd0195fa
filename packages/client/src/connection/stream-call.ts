import { GrpcStatus } from '@quorate/api';
import type { ClientStream, RequestMetadata } from '@quorate/transport';
import { EtcdError } from '../errors.ts';
import type { Outage } from '../outage.ts';
import type { Waiter } from './balancer.ts';
import type { CallerParts } from './call-types.ts';
import type { EndpointConnection, Movable } from './endpoint-connection.ts';
import { failureOf, isEndpointFailure } from './failure.ts';

export interface StreamHandlers {
  /** Only a member with a leader opens the stream, and it ends the stream when it has none for a while. */
  readonly needsLeader: boolean;
  /** The owner continues on a new stream when this stream ends. */
  readonly isResumed?: true;
  readonly responseBytesMax?: number | undefined;
  /** The stream is open and can send requests. */
  onOpen(): void;
  /** Receives a message, which is valid only during this call. */
  onMessage(message: Uint8Array): void;
  /** The stream has ended or could not be opened. It is not called after `cancel`. */
  onEnd(code: number, message: string, outage?: Outage): void;
}

/** A stream to one member. The owner opens a new one when it has ended. */
export class StreamCall implements Waiter, Movable {
  private readonly parts: CallerParts;
  private readonly path: string;
  private readonly handlers: StreamHandlers;
  private stream: ClientStream | undefined;
  private connection: EndpointConnection | undefined;
  private stopWaiting: (() => void) | undefined;
  private isEnded = false;
  private metadata: RequestMetadata | undefined;

  constructor(parts: CallerParts, path: string, handlers: StreamHandlers) {
    this.parts = parts;
    this.path = path;
    this.handlers = handlers;
  }

  get needsLeader(): boolean {
    return this.handlers.needsLeader;
  }

  get isBoundToMember(): boolean {
    return !this.handlers.needsLeader;
  }

  get onSlowEndpoint(): Movable['onSlowEndpoint'] {
    return this.handlers.isResumed ? 'moves' : 'blocks';
  }

  /** Opens the stream when there is a connection. Callbacks may run before this returns. */
  start(): void {
    const { balancer, tokens, scopes } = this.parts;
    const { current } = balancer;
    if (current === undefined) {
      this.stopWaiting = scopes.outside(() => balancer.wait(this));
      return;
    }
    const metadata = tokens.current(this.handlers.needsLeader);
    if (metadata !== undefined) {
      this.metadata = metadata;
      tokens.sent(current);
      const options = { metadata, messageBytesMax: this.handlers.responseBytesMax };
      this.open(current, current.channel.stream(this.path, options));
      return;
    }
    tokens.renewed().then(
      () => {
        if (!this.isEnded) this.start();
      },
      (error: unknown) => {
        if (error instanceof EtcdError) this.end(error.code, error.message, error.outage);
        else this.end(GrpcStatus.Unavailable, `the client cannot get a token: ${error}`);
      },
    );
  }

  private open(connection: EndpointConnection, stream: ClientStream): void {
    this.stream = stream;
    this.connection = connection;
    connection.movables.add(this);
    stream.onMessage((message) => {
      if (!this.isEnded) this.handlers.onMessage(message);
    });
    stream.onEnd(({ code, message }) => {
      connection.movables.delete(this);
      if (connection.closeReason !== undefined) {
        this.end(GrpcStatus.Unavailable, connection.closeReason);
        return;
      }
      const failure = failureOf(code, message);
      if (failure === 'token') this.rejectToken();
      else if (failure === 'notProcessed' || isEndpointFailure(code, message))
        this.parts.balancer.avoid(connection, message);
      this.end(code, message);
    });
    this.parts.balancer.onCallStarted();
    this.handlers.onOpen();
  }

  /**
   * The server has rejected the token of this stream, so the next stream needs another one.
   * @returns false if there is none
   */
  rejectToken(): boolean {
    const { tokens } = this.parts;
    if (!tokens.canRenew || this.metadata === undefined) return false;
    tokens.reject(this.metadata);
    return true;
  }

  /** Ends the stream and makes the client prefer other members for a while. */
  moveAway(problem: string): void {
    if (this.connection === undefined) return;
    this.parts.balancer.avoid(this.connection, problem);
    this.move(problem);
  }

  onConnection(): void {
    this.stopWaiting = undefined;
    this.start();
  }

  onUnreachable({ code, message, outage }: EtcdError): void {
    this.end(code, message, outage);
  }

  onClosed(): void {
    this.end(GrpcStatus.Canceled, 'the client is closed');
  }

  move(problem: string): void {
    this.stream?.cancel();
    this.end(GrpcStatus.Unavailable, problem);
  }

  private end(code: number, message: string, outage?: Outage): void {
    if (this.isEnded) return;
    this.detach();
    this.handlers.onEnd(code, message, outage);
  }

  private detach(): void {
    this.isEnded = true;
    this.stopWaiting?.();
    this.connection?.movables.delete(this);
  }

  /** Sends a request. The stream must be open. */
  write(request: Uint8Array): void {
    this.stream?.write(request);
  }

  /** Tells the server that the client sends no more requests. */
  finishRequests(): void {
    this.stream?.end();
  }

  /** Stops the delivery of messages, and with it the server, until `resume`. */
  pause(): void {
    this.stream?.pause();
  }

  resume(): void {
    this.stream?.resume();
  }

  /** Ends the stream without a call of `onEnd`. */
  cancel(): void {
    if (this.isEnded) return;
    this.detach();
    this.stream?.cancel();
  }
}
