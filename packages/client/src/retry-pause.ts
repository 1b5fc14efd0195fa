import { backoffMs, Deferred, delay, nextBelow } from '@quorate/base';
import { type CancelSignal, whenAborted } from './cancel-signal.ts';
import type { ClientParts } from './client-parts.ts';

const retryMsMin = 100;
const retryMsMax = 2_000;
const conflictMsMin = 2;
const conflictMsMax = 100;

/**
 * Waits before the next attempt, or until the signal is aborted or the client closes. The pause is random, because all
 * instances of a service notice the end of an outage together.
 */
export async function retryPause(parts: ClientParts, failures: number, signal?: CancelSignal): Promise<void> {
  const { clock, random } = parts.caller.parts;
  const msMax = backoffMs(retryMsMin, failures, retryMsMax);
  const over = new Deferred();
  const end = () => over.resolve();
  const timer = clock.setTimer(msMax - nextBelow(random, msMax / 2), end);
  const stops = [whenAborted(signal, end), parts.closing.onCancel(end)];
  await over.promise;
  timer.cancel();
  for (const stop of stops) stop();
}

/** Waits after another client has changed a key first. The pause is random, so that the clients do not meet again. */
export function conflictPause(parts: ClientParts, conflicts: number): Promise<void> {
  const { clock, random } = parts.caller.parts;
  return delay(clock, nextBelow(random, backoffMs(conflictMsMin, conflicts, conflictMsMax)));
}
