import { type Clock, delay } from '@quorate/base';

/** The time that a request waits until all committed entries are applied. The figure is etcd's. */
export const applyTimeoutMs = 1_000;
const pauseMs = 5;

export interface AppliedEntriesDeps {
  readonly clock: Clock;
  readonly replica: { readonly committedIndex: number };
  readonly appliedIndex: () => number;
}

/** Waits until everything that is committed now is applied. Returns false after the timeout. */
export async function waitForApplied(
  { clock, replica, appliedIndex }: AppliedEntriesDeps,
  timeoutMs = applyTimeoutMs,
): Promise<boolean> {
  const index = replica.committedIndex;
  const endMs = clock.nowMs() + timeoutMs;
  while (appliedIndex() < index) {
    if (clock.nowMs() >= endMs) return false;
    await delay(clock, pauseMs);
  }
  return true;
}
