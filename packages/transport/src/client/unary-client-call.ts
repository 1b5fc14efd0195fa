import { copyBytes } from '@quorate/base';
import type { Metadata } from '../grpc/metadata.ts';
import { GrpcStatus } from '../grpc/status.ts';
import type { Unprocessed } from '../grpc/unprocessed.ts';
import { type CallConnection, ClientCall } from './client-call.ts';
import type { CallOptions } from './client-options.ts';

/**
 * V8 keeps a typed array up to this length on its heap, which is much cheaper than separate memory. Most responses to
 * writes fit.
 */
const heapBytesMax = 64;

/**
 * Receives the result of a unary call: status 0 with the response, which the callback owns, or another status with its
 * message. `unprocessed` is set only if no server has processed the call.
 */
export type UnaryCallback = (
  code: number,
  message: string,
  response: Uint8Array | null,
  unprocessed?: Unprocessed,
) => void;

export class UnaryClientCall extends ClientCall {
  private readonly request: Uint8Array;
  private readonly callback: UnaryCallback;
  private response: Uint8Array | null = null;

  constructor(
    path: string,
    request: Uint8Array,
    options: CallOptions,
    deadlineMs: number,
    onFinished: (call: ClientCall) => void,
    callback: UnaryCallback,
  ) {
    super(path, options, deadlineMs, onFinished);
    this.request = request;
    this.callback = callback;
  }

  onOpened(connection: CallConnection): void {
    connection.sender.sendMessage(this, this.request, 0, this.request.length, true);
  }

  protected isRetryable(): boolean {
    return true;
  }

  protected onHeaders(): void {}

  protected onMessageBytes(message: Uint8Array, owned: boolean): void {
    if (this.response !== null) this.abandon(GrpcStatus.internal, 'cardinality violation: more than one response');
    else if (owned) this.response = message;
    else this.response = message.length <= heapBytesMax ? new Uint8Array(message) : copyBytes(message);
  }

  protected onStatus(code: number, message: string, _trailers: Metadata, unprocessed?: Unprocessed): void {
    if (code === GrpcStatus.ok && this.response === null) {
      this.callback(GrpcStatus.internal, 'cardinality violation: no response', null);
    } else {
      this.callback(code, message, code === GrpcStatus.ok ? this.response : null, unprocessed);
    }
  }
}
