/** A running timer. Cancelling it twice, or after it ran, does nothing. */
export interface Timer {
  cancel(): void;
}

/**
 * An approximate timer may run up to 55 ms early and up to 260 ms late, but never by more than half of its delay. So it
 * needs no wake-up of its own. Use it for the periodic checks of a member, but not for a timeout or for each client.
 */
export type Timing = 'exact' | 'approximate';

/**
 * Provides the time and access to the event loop. All code uses this interface for both, so that the simulator can
 * replace it.
 */
export interface Clock {
  /** Returns monotonic milliseconds with a fraction, from an arbitrary start. */
  nowMs(): number;
  /** Returns milliseconds since the Unix epoch, which may jump. Use it only for dates that are shown or stored. */
  wallMs(): number;
  /** Runs `callback` once. An exact timer, the default, does not run before `delayMs` milliseconds have passed. */
  setTimer(delayMs: number, callback: () => void, timing?: Timing): Timer;
  /**
   * Runs `callback` after the I/O callbacks of this turn of the event loop, for example to process a batch that they
   * have filled.
   */
  defer(callback: () => void): void;
  /** Implements {@link timeIo} for a clock whose event loop can be late. */
  readonly timeIo?: ((operation: Promise<unknown>) => Promise<number>) | undefined;
}

/**
 * Waits for a single write or sync that has just begun. Returns the milliseconds that the disk has taken, without the
 * time in which the result has waited for the event loop.
 */
export function timeIo(clock: Pick<Clock, 'nowMs' | 'timeIo'>, operation: Promise<unknown>): Promise<number> {
  if (clock.timeIo !== undefined) return clock.timeIo(operation);
  const startMs = clock.nowMs();
  return operation.then(() => clock.nowMs() - startMs);
}

/**
 * Resolves in a later turn of the event loop, so that I/O and timers run first. Long work calls it between its slices.
 */
export function nextTurn(clock: Clock): Promise<void> {
  return new Promise((resolve) => clock.defer(resolve));
}

/** Resolves after `delayMs` milliseconds. */
export function delay(clock: Clock, delayMs: number): Promise<void> {
  return new Promise((resolve) => {
    clock.setTimer(delayMs, resolve);
  });
}

/** Waits for `promise` at most `timeoutMs` milliseconds. After that, `onTimeout` returns the result or throws. */
export function withTimeout<Value>(
  clock: Pick<Clock, 'setTimer'>,
  timeoutMs: number,
  promise: Promise<Value>,
  onTimeout: () => Value,
): Promise<Value> {
  return new Promise((resolve, reject) => {
    const timer = clock.setTimer(timeoutMs, () => Promise.resolve().then(onTimeout).then(resolve, reject));
    promise.then(resolve, reject).then(() => timer.cancel());
  });
}
