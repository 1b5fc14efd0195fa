import type { Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import type { Timer } from '@quorate/base';
import { nodeClock } from '@quorate/base/node';

export interface ForwarderRules {
  isBlocked(): boolean;
  delayMs(): number;
  inspect(chunk: Buffer): void;
  /** Returns how many bytes of the next chunk pass before the connection is reset; undefined for no reset. */
  resetAfter?(chunk: Buffer): number | undefined;
}

/** Above this number of buffered bytes the proxy stops reading, so TCP flow control slows the sender down. */
const BUFFERED_BYTES_MAX = 256 * 1024;

/** Forwards bytes from one socket to another, in order, while the direction is not blocked. */
export class Forwarder {
  private readonly source: Socket;
  private readonly sink: Socket;
  private readonly rules: ForwarderRules;
  private readonly buffered: { readonly chunk: Buffer; readonly dueMs: number }[] = [];
  private bufferedBytes = 0;
  private timer: Timer | undefined;
  private finished = false;

  constructor(source: Socket, sink: Socket, rules: ForwarderRules) {
    this.source = source;
    this.sink = sink;
    this.rules = rules;
    source.on('data', (chunk: Buffer) => {
      rules.inspect(chunk);
      this.buffered.push({ chunk, dueMs: performance.now() + rules.delayMs() });
      this.bufferedBytes += chunk.length;
      this.flush();
      if (this.bufferedBytes > BUFFERED_BYTES_MAX) source.pause();
    });
    sink.on('drain', () => this.flush());
  }

  /** Handles the end of the source. The end follows the buffered bytes and does not pass a blocked network. */
  finish(): void {
    this.finished = true;
    this.flush();
  }

  flush(): void {
    this.timer?.cancel();
    this.timer = undefined;
    if (this.sink.destroyed) {
      // The receiver has closed the connection. The other direction closes the source.
      this.buffered.length = 0;
      this.bufferedBytes = 0;
      this.source.resume();
      return;
    }
    while (!this.rules.isBlocked() && !this.sink.writableNeedDrain) {
      const next = this.buffered[0];
      if (next === undefined) break;
      const leftMs = next.dueMs - performance.now();
      if (leftMs > 0) {
        this.timer = nodeClock.setTimer(leftMs, () => this.flush());
        return;
      }
      this.buffered.shift();
      this.bufferedBytes -= next.chunk.length;
      const passing = this.rules.resetAfter?.(next.chunk);
      this.sink.write(next.chunk.subarray(0, passing));
      if (passing === undefined) continue;
      for (const socket of [this.source, this.sink]) if (!socket.destroyed) socket.resetAndDestroy();
      return;
    }
    if (this.bufferedBytes <= BUFFERED_BYTES_MAX) this.source.resume();
    if (this.finished && this.buffered.length === 0 && !this.rules.isBlocked()) this.sink.destroySoon();
  }
}
