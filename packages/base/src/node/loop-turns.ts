import { performance } from 'node:perf_hooks';
import { clearImmediate, setImmediate } from 'node:timers';

/** Turns that together take less than this time may count as one turn. */
export const shortTurnsMs = 3;
/** Operations are frequent while they begin within this time of each other. */
const frequentMs = 20;

interface TurnListener {
  readonly onReading: () => void;
  readonly mayMergeTurns: boolean;
}

/**
 * Reads the clocks of the event loop after the poll of each turn, as long as it has a user. That needs a callback in
 * each turn, which is expensive if the turn has no other immediate. So the readings pause between frequent
 * disk operations, as long as the turns are short.
 */
export class LoopTurns {
  /** The time of the last reading, and the total idle time of the event loop until then. */
  endMs = 0;
  idleMs = 0;
  /** The poll before the last reading has lasted at least until this time. */
  polledMs = 0;
  private users = 0;
  private listeners: readonly TurnListener[] = [];
  private mayPause = false;
  private isPaused = false;
  private immediate: NodeJS.Immediate | undefined;
  /** The clocks at the beginning of the last operation. */
  private operationMs = Number.NEGATIVE_INFINITY;
  private operationIdleMs = 0;

  private readonly afterPoll = (): void => {
    this.immediate = undefined;
    if (!this.isPaused) this.schedule();
    this.read(performance.now(), performance.nodeTiming.idleTime);
  };

  acquire(): void {
    if (this.users++ > 0) return;
    this.endMs = performance.now();
    this.idleMs = performance.nodeTiming.idleTime;
    this.schedule();
  }

  release(): void {
    if (--this.users > 0) return;
    clearImmediate(this.immediate);
    this.immediate = undefined;
  }

  /**
   * Calls the listener after each reading.
   * @param mayMergeTurns several short turns may count as one. All long work must then call {@link resume}.
   * @returns a function that removes the listener
   */
  listen(onReading: () => void, mayMergeTurns = false): () => void {
    const listener = { onReading, mayMergeTurns };
    this.setListeners([...this.listeners, listener]);
    this.acquire();
    return () => {
      if (!this.listeners.includes(listener)) return;
      this.setListeners(this.listeners.filter((other) => other !== listener));
      this.release();
    };
  }

  /** Reports the start of a disk operation. During a pause, its time and idle time serve as a reading. */
  operationBegan(nowMs: number, idleMs: number): void {
    const elapsedMs = nowMs - this.operationMs;
    const waitedMs = idleMs - this.operationIdleMs;
    this.operationMs = nowMs;
    this.operationIdleMs = idleMs;
    if (this.mayPause && elapsedMs < frequentMs && waitedMs > 0 && elapsedMs - waitedMs < shortTurnsMs) {
      if (this.immediate === undefined) this.read(nowMs, idleMs);
      this.isPaused = true;
    } else this.resume();
  }

  /** Ends a pause, because other work than short writes may follow. */
  resume(): void {
    if (!this.isPaused) return;
    this.isPaused = false;
    this.schedule();
  }

  private setListeners(listeners: readonly TurnListener[]): void {
    this.resume();
    this.listeners = listeners;
    this.mayPause = listeners.length > 0 && listeners.every(({ mayMergeTurns }) => mayMergeTurns);
  }

  /** An immediate without a reference wakes no idle process. */
  private schedule(): void {
    this.immediate ??= setImmediate(this.afterPoll).unref();
  }

  private read(nowMs: number, idleMs: number): void {
    this.polledMs = this.endMs + (idleMs - this.idleMs);
    this.endMs = nowMs;
    this.idleMs = idleMs;
    for (const { onReading } of this.listeners) onReading();
  }
}

/** All members of a process share its event loop, and therefore these readings. */
export const loopTurns = new LoopTurns();
