import type { Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import { setImmediate } from 'node:timers';
import { BufferPool, copyBytes, Fifo } from '@quorate/base';
import { loopTurns } from '@quorate/base/node';
import { readIntoSharedBuffer } from './shared-read-buffer.ts';

/** If the data of a socket takes longer than this to process, the socket waits before it is read again. */
const longProcessingMs = 2;
/**
 * If the data of all sockets takes longer than this in one turn of the event loop, the rest waits for the next turns.
 */
const turnMsMax = 20;

const shortDataBytes = 2048;
/** A write needs about ten turns, so the data of one socket should not take longer than this in a turn. */
const partMs = 5;

// All members of a process share its event loop, and therefore this state.
const waiting = new Fifo<() => void>();
/** The sockets with only a few requests. They do not wait for those that have sent a thousand. */
const waitingShort = new Fifo<() => void>();
/** Short data waits here if its socket is newer than the backlog, so that many new clients do not delay older ones. */
const waitingNew = new Fifo<() => void>();
/** Sockets with short data have waited without a break since this time. */
let backlogStartMs = 0;
/** The time from which this turn is measured; undefined before that. */
let turnStartMs: number | undefined;
/** The time that data has taken since the last measured turn. Each measured turn costs an immediate. */
let unmeasuredMs = 0;

/** Begins to measure this turn, unless it is measured already. */
function beginTurn(nowMs: number): void {
  if (turnStartMs !== undefined) return;
  turnStartMs = nowMs;
  loopTurns.resume();
  setImmediate(endTurn);
}

function hasTime(nowMs: number): boolean {
  return turnStartMs === undefined || nowMs - turnStartMs <= turnMsMax;
}

/** Continues with the waiting tasks: one in each turn, and more if they take little time. */
function endTurn(): void {
  turnStartMs = undefined;
  unmeasuredMs = 0;
  if (waiting.length + waitingShort.length + waitingNew.length === 0) return;
  beginTurn(performance.now());
  runFor(waitingShort, turnMsMax / 2);
  runFor(waitingNew, partMs);
  runFor(waiting, longProcessingMs);
}

function runFor(queue: Fifo<() => void>, ms: number): void {
  const startMs = performance.now();
  do queue.shift()?.();
  while (queue.length > 0 && performance.now() - startMs < ms);
}

/** Runs the task now if this turn has time left, or else in one of the next turns. */
export function runFairly(task: () => void): void {
  const nowMs = performance.now();
  beginTurn(nowMs);
  if (hasTime(nowMs)) task();
  else waiting.push(task);
}

/**
 * Reads a socket without blocking the event loop for others. Node.js delivers up to 2 MB of a socket in one turn, which
 * may be a hundred thousand small requests, and data of all sockets that have some, which may be thousands. Sockets
 * whose data takes long to process therefore take turns, and the event loop processes other events in between.
 */
export class FairSocketReader {
  private readonly socket: Socket;
  private readonly openedMs = performance.now();
  private onData: (bytes: Uint8Array) => void = () => {};
  private isPaused = false;
  private isWaiting = false;
  /** Data that arrived when the turn had no time left. */
  private held: Uint8Array | undefined;
  /** Longer data is processed in several turns. It is finite only after data that took long. */
  private partBytes = Number.POSITIVE_INFINITY;
  private readonly onTurn = () => this.continue();

  constructor(socket: Socket) {
    this.socket = socket;
  }

  /** Lends the received data to `onData`. */
  read(onData: (bytes: Uint8Array) => void, bytesMax: number): void {
    this.onData = onData;
    const receive = (bytes: Uint8Array) => {
      const startMs = performance.now();
      if (hasTime(startMs)) {
        this.process(bytes, startMs);
        return;
      }
      this.held = copyBytes(bytes);
      this.wait(this.queueFor(bytes, startMs));
    };
    this.socket.on('data', receive);
    readIntoSharedBuffer(this.socket, bytesMax, receive);
  }

  private process(bytes: Uint8Array, startMs: number): void {
    const part = bytes.length > this.partBytes ? bytes.subarray(0, this.partBytes) : bytes;
    if (part !== bytes) this.held = copyBytes(bytes, part.length);
    this.onData(part);
    BufferPool.invalidate(part);
    const tookMs = performance.now() - startMs;
    unmeasuredMs += tookMs;
    if (unmeasuredMs >= longProcessingMs) beginTurn(startMs);
    if (tookMs > 2 * partMs) this.partBytes = Math.max(shortDataBytes, Math.floor((part.length * partMs) / tookMs));
    else if (tookMs < partMs / 2) this.partBytes *= 2;
    if (part !== bytes) this.wait();
    // Short data mostly takes long because of a garbage collection or another process.
    else if (tookMs >= longProcessingMs) this.wait(this.queueFor(bytes, startMs));
  }

  private queueFor(bytes: Uint8Array, nowMs: number): Fifo<() => void> {
    if (bytes.length > shortDataBytes) return waiting;
    if (waitingShort.length + waitingNew.length === 0) backlogStartMs = nowMs;
    return this.openedMs <= backlogStartMs ? waitingShort : waitingNew;
  }

  pause(): void {
    this.isPaused = true;
    this.socket.pause();
  }

  resume(): void {
    this.isPaused = false;
    if (this.held !== undefined) this.wait();
    else if (!this.isWaiting) this.socket.resume();
  }

  private wait(queue = waiting): void {
    if (this.isWaiting) return;
    this.isWaiting = true;
    this.socket.pause();
    queue.push(this.onTurn);
    beginTurn(performance.now());
  }

  /** Processes the held data and reads the socket again. */
  private continue(): void {
    this.isWaiting = false;
    if (this.isPaused) return;
    const { held } = this;
    this.held = undefined;
    if (held !== undefined && !this.socket.destroyed) this.process(held, performance.now());
    if (!this.isPaused && !this.isWaiting) this.socket.resume();
  }
}
