import { setRefreshableTimer } from '@quorate/base';
import { nodeClock } from '@quorate/base/node';

const checksPerTimeout = 4;

export interface Progress {
  /** Changes whenever bytes move in either direction. It begins at 0. */
  readonly bytes: number;
  /** Extends the timeout, because bytes may still move where the client cannot see them. */
  readonly extraMs: number;
}

/**
 * Calls `onTimeout` when `measure` has shown no progress for the timeout, and returns a function that stops the timer.
 * It counts its checks instead of reading a clock, so that a blocked event loop does not look like a silent server.
 */
export function startSilenceTimer(
  timeoutMs: number,
  measure: () => Promise<Progress>,
  onTimeout: (silentMs: number) => void,
): () => void {
  const checkMs = timeoutMs / checksPerTimeout;
  let lastBytes = 0;
  let silentChecks = 0;
  let isStopped = false;
  const timer = setRefreshableTimer(nodeClock, checkMs, async () => {
    const { bytes, extraMs } = await measure();
    if (isStopped) return;
    silentChecks = bytes === lastBytes ? silentChecks + 1 : 0;
    lastBytes = bytes;
    if (silentChecks < checksPerTimeout + Math.floor(extraMs / checkMs)) timer.refresh();
    else onTimeout(silentChecks * checkMs);
  });
  return () => {
    isStopped = true;
    timer.cancel();
  };
}
