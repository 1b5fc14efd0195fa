import { Fifo, messageOf, type Timer } from '@quorate/base';
import { sleep, unrefClock } from '@quorate/base/node';

/** A file, a pipe or a socket that takes the lines of a {@link LineQueue}. */
export interface LineTarget {
  /**
   * Writes without waiting for a reader.
   * @param isPrepared `prepare` has just run, so the target need not open or rotate a file
   * @returns the number of written bytes, or 0 if the target is busy
   * @throws the error of the system
   */
  write(bytes: Uint8Array, isPrepared?: boolean): number;
  /** An earlier process has left a part of a line, as on a full disk. */
  readonly beginsInLine?: boolean;
  /** Resolves when the target has finished its work in the background. */
  flush?(): Promise<void>;
}

/** A target that can also write in another thread, so that a slow disk does not block the event loop. */
export interface BackgroundTarget extends LineTarget {
  /** True for a regular file. Other targets never block, so they need no other thread. */
  readonly isFile: boolean;
  /** Prepares the next write, and resolves in a later turn of the event loop. Lines collect in the meantime. */
  prepare(byteCount: number): Promise<void>;
  /** Passes the bytes to the other thread before it returns. */
  writeInBackground(bytes: Uint8Array): Promise<number>;
  /** Returns whether the file still has the size that `prepare` has found. This call may block. */
  isUnchanged(): boolean;
  close(): Promise<void>;
}

export interface LineQueueOptions {
  /** Up to this number of bytes waits for a busy target. Above it, the oldest lines are dropped. */
  readonly queuedBytesMax: number;
  /** Returns the line that tells the reader of the target about dropped lines. */
  readonly gapLine?: (lines: number, reason: string) => string;
  /** The queue calls this function at the first of a series of failed writes. */
  readonly onFailure?: (reason: string) => void;
  /** The queue reports dropped lines to this function, when a write succeeds again or when the queue closes. */
  readonly onGap?: (lines: number) => void;
}

/** A pipe takes a write of this size as a whole, so the lines of several writers do not mix. */
const pipeBatchBytes = 4096;
const fileBatchBytes = 1024 * 1024;
/** At an exit, the process waits for a target that takes nothing up to the first time, and in all up to the second. */
export const stallMs = 1_000;
const flushMsMax = 5_000;
const pollMs = 2;
const retryMsMax = 500;
const lineFeed = 0x0a;

/** After the event `exit` no background work finishes, but other listeners of that event may still log. */
let exit: { hasBegun: boolean } | undefined;

function watchExit(): void {
  if (exit !== undefined) return;
  exit = { hasBegun: false };
  process.prependListener('exit', () => {
    exit = { hasBegun: true };
  });
}

/** The lines that the queue is writing. */
interface Batch {
  /** The bytes that the target has not taken yet. */
  rest: Uint8Array;
  /** The number of bytes from the start of each line to the end of the batch. */
  readonly lines: readonly number[];
  /** The batch reports this number of dropped lines. */
  readonly reported: number;
}

/**
 * Writes lines to a target, and never throws or waits for a reader. A line is written when `write` returns, unless the
 * target is busy or writes in the background. Lines that the target rejects are dropped and counted, and the queue
 * tries again by itself. A full queue drops its oldest lines, because the last lines explain why a process has ended.
 */
export class LineQueue {
  droppedLines = 0;
  private readonly target: LineTarget;
  private readonly fileTarget: BackgroundTarget | undefined;
  /** It is the `fileTarget` once the queue has stopped blocking. */
  private background: BackgroundTarget | undefined;
  private readonly options: LineQueueOptions;
  private readonly queue = new Fifo<Uint8Array>();
  private queuedBytes = 0;
  private batch: Batch | undefined;
  private state: 'idle' | 'preparing' | 'writing' | 'closed' = 'idle';
  private reportedLines = 0;
  /** The error of the last write, until a write succeeds. */
  private failure: string | undefined;
  /** True if the last written byte is not a line feed. */
  private isInLine: boolean;
  private progressMs = 0;
  /** True from the time that a flush has waited in vain until the next progress. */
  private isStalled = false;
  private timer: Timer | undefined;
  private retries = 0;
  private awaitsExit = false;

  constructor(target: LineTarget | { readonly background: BackgroundTarget }, options: LineQueueOptions) {
    this.fileTarget = 'background' in target ? target.background : undefined;
    this.target = 'background' in target ? target.background : target;
    this.options = options;
    this.isInLine = this.target.beginsInLine === true;
  }

  /** Leaves all further calls of the file system to another thread, if the target supports that. */
  stopBlocking(): void {
    this.background = this.fileTarget;
    if (this.background !== undefined) watchExit();
  }

  /** Writes a line, which includes its line feed. */
  write(line: string): void {
    if (this.state === 'closed') return;
    const bytes = Buffer.from(line);
    while (this.queue.length > 0 && this.queuedBytes + bytes.length > this.options.queuedBytesMax) {
      this.shift();
      this.droppedLines++;
    }
    this.queue.push(bytes);
    this.queuedBytes += bytes.length;
    if (exit?.hasBegun) this.writeAtExit();
    // In the background each attempt is expensive, so a busy target gets its next attempt from the timer.
    else if (this.background === undefined || this.timer === undefined) this.resume();
  }

  /** Resolves when all lines are written or dropped, or when the target takes too long. */
  async flush(): Promise<void> {
    const startMs = performance.now();
    for (this.resume(); this.shouldWait(startMs); this.resume()) {
      await sleep(pollMs);
    }
    await this.target.flush?.();
  }

  /** Flushes the queue, drops the lines that remain, and closes a target that writes in the background. */
  async close(): Promise<void> {
    await this.flush();
    const isIdle = this.state === 'idle';
    this.state = 'closed';
    this.dropAll();
    if (this.droppedLines > this.reportedLines) this.options.onGap?.(this.droppedLines - this.reportedLines);
    this.reportedLines = this.droppedLines;
    this.scheduleRetry();
    // Otherwise another thread still uses the descriptor, and `writeInBackground` closes it.
    if (isIdle) await this.fileTarget?.close();
  }

  private get hasLines(): boolean {
    return this.batch !== undefined || this.queue.length > 0;
  }

  private get hasWork(): boolean {
    return this.hasLines || (this.options.gapLine !== undefined && this.droppedLines > this.reportedLines);
  }

  private get isClosed(): boolean {
    return this.state === 'closed';
  }

  private resume(): void {
    if (this.state !== 'idle') return;
    if (this.background === undefined) this.writeNow();
    else if (this.hasWork) void this.writeInBackground(this.background);
    this.scheduleRetry();
  }

  private writeNow(isPrepared = false): void {
    try {
      for (let batch = this.nextBatch(); batch !== undefined; batch = this.nextBatch()) {
        if (!this.advance(batch, this.target.write(batch.rest, isPrepared))) return;
      }
    } catch (error) {
      this.fail(error);
    }
  }

  private async writeInBackground(target: BackgroundTarget): Promise<void> {
    this.state = 'preparing';
    try {
      // A rotation depends on the size of the batch. If the target becomes a file, the next round prepares the batch.
      const batch = target.isFile ? this.nextBatch() : undefined;
      await target.prepare(batch?.rest.length ?? 0);
      if (!target.isFile) this.writeNow(true);
      else if (batch !== undefined && !this.isClosed) {
        this.state = 'writing';
        const written = await target.writeInBackground(batch.rest);
        if (batch === this.batch) this.advance(batch, written);
      }
    } catch (error) {
      this.fail(error);
    }
    if (this.isClosed) return target.close();
    this.state = 'idle';
    if (target.isFile && this.hasLines) this.resume();
    else this.scheduleRetry();
  }

  private nextBatch(): Batch | undefined {
    if (this.batch !== undefined) return this.batch;
    const reported = this.droppedLines - this.reportedLines;
    const gap = reported > 0 ? this.options.gapLine?.(reported, this.failure ?? 'the reader is too slow') : undefined;
    if (gap === undefined && this.queue.length === 0) return undefined;
    // A failed write may have left a part of a line.
    const head = `${this.isInLine ? '\n' : ''}${gap ?? ''}`;
    const parts: Uint8Array[] = head === '' ? [] : [Buffer.from(head)];
    const bytesMax = this.background?.isFile ? fileBatchBytes : pipeBatchBytes;
    const starts: number[] = [];
    let size = parts[0]?.length ?? 0;
    for (let line = this.queue.peek(); line !== undefined; line = this.queue.peek()) {
      if (starts.length > 0 && size + line.length > bytesMax) break;
      parts.push(this.shift());
      starts.push(size);
      size += line.length;
    }
    this.batch = { rest: Buffer.concat(parts), lines: starts.map((start) => size - start), reported };
    return this.batch;
  }

  /** Records the result of a write. @returns false if the target is busy */
  private advance(batch: Batch, written: number): boolean {
    if (written === 0) return false;
    this.isInLine = batch.rest[written - 1] !== lineFeed;
    this.progressMs = performance.now();
    this.isStalled = false;
    this.retries = 0;
    batch.rest = batch.rest.subarray(written);
    if (batch.rest.length > 0) return true;
    this.batch = undefined;
    this.failure = undefined;
    this.reportedLines += batch.reported;
    if (batch.reported > 0) this.options.onGap?.(batch.reported);
    return true;
  }

  private fail(error: unknown): void {
    const isFirst = this.failure === undefined;
    this.failure = messageOf(error);
    this.dropAll();
    if (isFirst) this.options.onFailure?.(this.failure);
  }

  private dropAll(): void {
    const { lines = [], rest = [] } = this.batch ?? {};
    // A line is incomplete if the rest begins before the next line does.
    this.droppedLines += lines.filter((_, i) => rest.length > (lines[i + 1] ?? 0)).length + this.queue.length;
    this.batch = undefined;
    this.queue.clear();
    this.queuedBytes = 0;
  }

  private shift(): Uint8Array {
    const line = this.queue.shift() as Uint8Array;
    this.queuedBytes -= line.length;
    return line;
  }

  /** Arranges that the waiting lines and the line about a gap are written later, at the latest at the exit. */
  private scheduleRetry(): void {
    const { hasWork } = this;
    if (hasWork && !this.awaitsExit) process.on('exit', this.writeAtExit);
    if (!hasWork && this.awaitsExit) process.off('exit', this.writeAtExit);
    this.awaitsExit = hasWork;
    if (!hasWork || this.state !== 'idle' || this.timer !== undefined) return;
    const retry = () => {
      this.timer = undefined;
      this.resume();
    };
    this.timer = unrefClock.setTimer(Math.min(2 ** this.retries++, retryMsMax), retry);
  }

  private shouldWait(startMs: number): boolean {
    const nowMs = performance.now();
    if (!this.hasLines) return false;
    this.isStalled ||= nowMs - Math.max(startMs, this.progressMs) > stallMs || nowMs - startMs > flushMsMax;
    return !this.isStalled;
  }

  /** The event loop no longer runs at the exit, so this function blocks. */
  private readonly writeAtExit = (): void => {
    const startMs = performance.now();
    if (this.state === 'writing') {
      // Another thread has this batch, and Node.js waits for that thread. The later lines must not overtake the batch.
      while (this.background?.isUnchanged() && this.shouldWait(startMs)) blockFor(pollMs);
      this.batch = undefined;
      this.state = 'idle';
    }
    for (this.writeNow(); this.shouldWait(startMs); this.writeNow()) blockFor(pollMs);
  };
}

function blockFor(delayMs: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, delayMs);
}
