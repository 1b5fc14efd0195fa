import { messageOf } from '@quorate/base';
import type { CancelSignal } from './cancel-signal.ts';
import type { ClientParts } from './client-parts.ts';
import type { CallOptions } from './connection/call-types.ts';
import { PermissionDeniedError, UnavailableError } from './errors.ts';
import { retryPause } from './retry-pause.ts';

/** The options of `waitUntilReady`. */
export interface ReadyOptions {
  /** The call fails after this time. By default it waits without a limit. */
  readonly waitMs?: number | undefined;
  /** Cancels the waiting. */
  readonly signal?: CancelSignal | undefined;
}

const warnAfterMs = 10_000;
/** The pauses stay below half a second. */
const failuresMax = 3;

/** Repeats a linearizable read until the cluster responds. */
export async function waitUntilReady(
  parts: ClientParts,
  read: (options: CallOptions) => Promise<unknown>,
  { waitMs, signal }: ReadyOptions,
): Promise<void> {
  const { clock, warnings, defaultTimeoutMs } = parts.caller.parts;
  const endMs = clock.nowMs() + (waitMs ?? Number.POSITIVE_INFINITY);
  let warnAtMs = clock.nowMs() + warnAfterMs;
  for (let failures = 1; ; failures++) {
    try {
      await read({ signal, timeoutMs: Math.max(1, Math.min(defaultTimeoutMs, Math.ceil(endMs - clock.nowMs()))) });
      return;
    } catch (error) {
      // A member checks the permission only after it has reached the leader.
      if (error instanceof PermissionDeniedError) return;
      if (!(error instanceof UnavailableError) || signal?.aborted) throw error;
      if (clock.nowMs() < endMs) await retryPause(parts, Math.min(failures, failuresMax), signal);
      if (clock.nowMs() >= endMs) throw error;
      if (clock.nowMs() < warnAtMs) continue;
      warnAtMs = Number.POSITIVE_INFINITY;
      warnings.report(`the client still waits for its cluster: ${messageOf(error)}`);
    }
  }
}
