import { performance } from 'node:perf_hooks';
import { clearImmediate, setImmediate } from 'node:timers';

/** Reads the clocks of the event loop after the poll of each turn, as long as it has a user. */
class LoopTurns {
  /** The time of the last reading, and the total idle time of the event loop until then. */
  endMs = 0;
  idleMs = 0;
  /** The poll before the last reading has lasted at least until this time. */
  polledMs = 0;
  private users = 0;
  private listeners: readonly (() => void)[] = [];
  private immediate: NodeJS.Immediate | undefined;

  private readonly afterPoll = (): void => {
    const { endMs, idleMs } = this;
    this.readClocks();
    this.polledMs = endMs + (this.idleMs - idleMs);
    for (const listener of this.listeners) listener();
  };

  acquire(): void {
    if (this.users++ === 0) this.readClocks();
  }

  release(): void {
    if (--this.users === 0) clearImmediate(this.immediate);
  }

  /** Calls the listener after each reading. @returns a function that removes the listener */
  listen(listener: () => void): () => void {
    this.listeners = [...this.listeners, listener];
    this.acquire();
    return () => {
      if (this.listeners.includes(listener)) this.release();
      this.listeners = this.listeners.filter((other) => other !== listener);
    };
  }

  /** Also schedules the next reading. An immediate without a reference wakes no idle process. */
  private readClocks(): void {
    this.endMs = performance.now();
    this.idleMs = performance.nodeTiming.idleTime;
    this.immediate = setImmediate(this.afterPoll).unref();
  }
}

/** All members of a process share its event loop, and therefore these readings. */
export const loopTurns = new LoopTurns();
