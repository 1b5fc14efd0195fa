import { backoffMs, Deferred, nextBelow } from '@quorate/base';
import { type CancelSignal, whenAborted } from './cancel-signal.ts';
import type { ClientParts } from './client-parts.ts';

const retryMsMin = 100;
const retryMsMax = 2_000;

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
