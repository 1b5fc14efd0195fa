import type { Clock, Timer } from '@quorate/base';

/** A timer that runs later than this shows that the process was suspended or blocked. */
const lateMsMin = 50;
const graceMs = 1_000;

/**
 * Sets a timer for the silence of a peer. After a pause of this process, the timer waits a little longer, once: the
 * peer's bytes may already wait in the socket, or the peer may have been paused too.
 */
export function setStallTimer(clock: Clock, delayMs: number, onStall: () => void): Timer {
  const dueMs = clock.nowMs() + delayMs;
  let timer = clock.setTimer(delayMs, () => {
    if (clock.nowMs() - dueMs < lateMsMin) onStall();
    else timer = clock.setTimer(graceMs, onStall);
  });
  return { cancel: () => timer.cancel() };
}
