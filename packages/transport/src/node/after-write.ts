import { performance } from 'node:perf_hooks';
import { setImmediate } from 'node:timers';
import { Fifo } from '@quorate/base';

/** Shorter writes call back at once, since even many of them do not block the event loop for long. */
const longWriteBytes = 16 * 1024;

/** The time that the long writes of all sockets together may take in one turn of the event loop. */
const turnMs = 2;

// All members of a process share its event loop, and therefore this queue.
const waiting = new Fifo<() => void>();
let isTurnStarted = false;
let turnEndMs = 0;

function startTurn(): void {
  isTurnStarted = true;
  turnEndMs = performance.now() + turnMs;
  setImmediate(() => {
    isTurnStarted = false;
    if (waiting.length === 0) return;
    startTurn();
    do (waiting.shift() as () => void)();
    while (waiting.length > 0 && performance.now() < turnEndMs);
  });
}

/**
 * Calls `callback` after a write of `bytes`: at once, or in a later turn if long writes have used up their time in this
 * one. Node.js reports a write that the system accepts completely in the same turn. If the peer reads as fast as the
 * socket writes, such writes would block the event loop.
 */
export function afterWrite(bytes: number, callback: () => void): void {
  if (bytes < longWriteBytes) {
    callback();
    return;
  }
  if (!isTurnStarted) startTurn();
  if (waiting.length === 0 && performance.now() < turnEndMs) callback();
  else waiting.push(callback);
}
