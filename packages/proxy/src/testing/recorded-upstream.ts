import { copyBytes } from '@quorate/base';
import { emptyMetadata, type StreamStatus, type UnaryCallback } from '@quorate/transport';
import type { Cancellable, Upstream, UpstreamOptions, UpstreamStream } from '../upstream.ts';

/** A unary call that waits until the test responds. */
export interface RecordedCall {
  readonly path: string;
  readonly request: Uint8Array;
  readonly options: UpstreamOptions;
  readonly respond: UnaryCallback;
  isCancelled: boolean;
}

/** A stream whose server is the test. */
export class RecordedStream implements UpstreamStream {
  readonly path: string;
  readonly options: UpstreamOptions;
  readonly requests: Uint8Array[] = [];
  state: 'open' | 'half-closed' | 'cancelled' | 'ended' = 'open';
  isPaused = false;
  isFull = false;
  send: (message: Uint8Array) => void = () => {};
  private drained = () => {};
  private ended: (status: StreamStatus) => void = () => {};

  constructor(path: string, options: UpstreamOptions) {
    this.path = path;
    this.options = options;
  }

  finish(code: number, message = ''): void {
    this.state = 'ended';
    this.ended({ code, message, trailers: emptyMetadata });
  }

  drain(): void {
    this.isFull = false;
    this.drained();
  }

  write(message: Uint8Array): boolean {
    this.requests.push(copyBytes(message));
    return !this.isFull;
  }

  onMessage(callback: (message: Uint8Array) => void): void {
    this.send = callback;
  }

  onEnd(callback: (status: StreamStatus) => void): void {
    this.ended = callback;
  }

  onDrain(callback: () => void): void {
    this.drained = callback;
  }

  end(): void {
    if (this.state === 'open') this.state = 'half-closed';
  }

  cancel(): void {
    this.state = 'cancelled';
  }

  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    this.isPaused = false;
  }
}

/** Records the calls that a proxy sends to its servers. */
export class RecordedUpstream implements Upstream {
  readonly calls: RecordedCall[] = [];
  readonly streams: RecordedStream[] = [];

  unary(path: string, request: Uint8Array, options: UpstreamOptions, respond: UnaryCallback): Cancellable {
    const call = { path, request, options, respond, isCancelled: false };
    this.calls.push(call);
    return {
      cancel: () => {
        call.isCancelled = true;
      },
    };
  }

  stream(path: string, options: UpstreamOptions): RecordedStream {
    const stream = new RecordedStream(path, options);
    this.streams.push(stream);
    return stream;
  }
}
