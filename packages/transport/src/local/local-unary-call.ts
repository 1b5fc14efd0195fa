import { allocateUnsafe, type ByteSource, concatBytes, copyBytes, emptyBytes } from '@quorate/base';
import type { Metadata } from '../grpc/metadata.ts';
import { GrpcStatus, GrpcStatusError } from '../grpc/status.ts';
import type { UnaryCall, UnaryHandler } from '../server/calls.ts';
import type { Route } from '../server/route.ts';
import { LocalCall, type LocalCallContext } from './local-call.ts';

/** The number of response bytes that are copied in one turn. */
const copiedBytesPerTurn = 1024 * 1024;

/** The functions that settle the promise of a unary call. */
export interface ResponseResolvers {
  resolve(response: Uint8Array): void;
  reject(error: GrpcStatusError): void;
}

/** A unary call from within the process, as its handler gets it. */
export class LocalUnaryCall extends LocalCall implements UnaryCall {
  private readonly resolvers: ResponseResolvers;
  /** See `LocalUnaryOptions.onSource`. */
  onSource: ((source: ByteSource) => void) | undefined = undefined;
  private isDelivered = false;
  private requestBytes = 0;
  private responseBytes = 0;

  constructor(
    host: LocalCallContext,
    route: Route,
    metadata: Metadata,
    deadlineMs: number,
    whenEnded: ResponseResolvers,
  ) {
    super(host, route, metadata, deadlineMs);
    this.resolvers = whenEnded;
  }

  /** Passes the request to the handler. */
  deliver(request: Uint8Array): void {
    if (this.isExpired() || this.isTooLarge(request)) return;
    this.requestBytes = request.length;
    this.countReceived(request);
    this.isDelivered = true;
    this.meter = this.route.meterOf?.(this, request);
    this.meter?.enter();
    (this.route.unary as UnaryHandler)(this, request);
    this.meter?.leave();
  }

  reply(source: Uint8Array, start: number, end: number): void {
    if (!this.finished) this.respond(copyBytes(source, start, end));
  }

  replyChunks(chunks: readonly Uint8Array[], onSent?: () => void): void {
    if (this.finished) return;
    let length = 0;
    for (const chunk of chunks) length += chunk.length;
    if (length <= copiedBytesPerTurn) {
      this.respond(concatBytes(chunks));
      onSent?.();
      return;
    }
    this.onResponse(length);
    this.copyInTurns(chunks, allocateUnsafe(length), 0, 0, onSent);
  }

  replySource(source: ByteSource): boolean {
    if (this.finished || this.onSource === undefined) return false;
    this.respondedMs = this.context.clock.nowMs();
    const end = () => {
      if (this.finished) return;
      this.onResponse(source.length);
      this.resolvers.resolve(emptyBytes);
    };
    this.onSource(this.passOn(source, end));
    return true;
  }

  private respond(message: Uint8Array): void {
    this.onResponse(message.length);
    this.resolvers.resolve(message);
  }

  private onResponse(length: number): void {
    this.responseBytes = length;
    this.meter?.sent(length);
    this.settle(GrpcStatus.ok);
    this.context.counters.sent.add(length);
  }

  /** Joins the chunks of a large response without blocking the event loop. Each turn copies at least one chunk. */
  private copyInTurns(
    chunks: readonly Uint8Array[],
    target: Uint8Array,
    from: number,
    position: number,
    onCopied: (() => void) | undefined,
  ): void {
    let next = from;
    let end = position;
    do {
      const chunk = chunks[next++] as Uint8Array;
      target.set(chunk, end);
      end += chunk.length;
    } while (next < chunks.length && end - position < copiedBytesPerTurn);
    if (next < chunks.length) {
      this.context.clock.defer(() => this.copyInTurns(chunks, target, next, end, onCopied));
      return;
    }
    onCopied?.();
    this.resolvers.resolve(target);
  }

  protected override settle(code: number): void {
    if (!this.isDelivered) this.meter = this.route.meterOf?.(this);
    super.settle(code);
    // As for remote calls, etcd's metrics also count an error as a sent message.
    this.route.sent.add(1);
    this.reportIfSlow(this.tookMs);
  }

  private reportIfSlow(tookMs: number): void {
    const { clock, options } = this.context;
    if (options.slowUnary === null || tookMs <= options.slowUnary.ms) return;
    const { path, requestBytes, responseBytes } = this;
    const startedWallMs = clock.wallMs() - tookMs;
    options.slowUnary.answered({
      path,
      startedWallMs,
      tookMs,
      requestBytes,
      responseBytes,
      address: this.peer.address,
    });
  }

  protected override reportStatus(code: number, message: string): void {
    this.resolvers.reject(new GrpcStatusError(code, message));
  }
}
