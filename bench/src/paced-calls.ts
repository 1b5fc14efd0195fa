import { setTimeout } from 'node:timers/promises';

/**
 * Starts calls at a fixed rate, however slow the responses are.
 * @param goesOn gets the number of started calls
 * @returns the latencies in milliseconds; Infinity for a failure
 */
export async function callAtRate(
  perSecond: number,
  goesOn: (started: number) => boolean,
  call: (i: number) => Promise<unknown>,
): Promise<number[]> {
  const calls: Promise<number>[] = [];
  for (const startMs = performance.now(); goesOn(calls.length); await setTimeout(2)) {
    const sentMs = performance.now();
    while (calls.length < ((sentMs - startMs) * perSecond) / 1000 && goesOn(calls.length)) {
      calls.push(
        call(calls.length).then(
          () => performance.now() - sentMs,
          () => Infinity,
        ),
      );
    }
  }
  return Promise.all(calls);
}

export const percentile = (values: readonly number[], share: number): number =>
  values.toSorted((a, b) => a - b)[Math.ceil(values.length * share) - 1] ?? Number.NaN;
