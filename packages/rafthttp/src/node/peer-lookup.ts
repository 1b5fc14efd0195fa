import type { LookupFunction } from 'node:net';
import { type Clock, withTimeout } from '@quorate/base';

type Outcome = Parameters<Parameters<LookupFunction>[2]>;

/** A connection waits this long for a lookup before it uses the previous addresses. */
export const lookupWaitMs = 100;
/** Above this number of names, the oldest name is forgotten. */
export const namesMax = 256;

/**
 * Returns a lookup that falls back on the previous addresses of a name while `lookup` is slow. `dns.lookup` needs a
 * thread of Node's pool, and a hanging volume can occupy all of them.
 */
export function withPreviousAddresses(clock: Clock, lookup: LookupFunction): LookupFunction {
  const names = new Map<string, { previous?: Outcome | undefined; pending?: Promise<Outcome> | undefined }>();
  return (host, options, callback) => {
    const key = JSON.stringify([host, options]);
    const name = names.get(key) ?? {};
    names.set(key, name);
    if (names.size > namesMax) names.delete(names.keys().next().value as string);
    name.pending ??= new Promise<Outcome>((resolve) => lookup(host, options, (...outcome) => resolve(outcome))).then(
      (outcome) => {
        name.pending = undefined;
        name.previous = outcome[0] === null ? outcome : undefined;
        return outcome;
      },
    );
    const { pending, previous } = name;
    const result = previous === undefined ? pending : withTimeout(clock, lookupWaitMs, pending, () => previous);
    result.then(
      (outcome) => callback(...outcome),
      (error) => callback(error, []),
    );
  };
}
