import { delay } from '@quorate/base';
import { type CaughtUp, type Failure, isFailure, type Reading, type Responder } from '@quorate/doctor';
import type { ReaderDeps } from './prober.ts';

const pollMs = 100;
/** A member that needs more time lags, which another check reports. */
const waitMsMax = 2_000;

export const changingMembers: Failure = { problem: 'the endpoint leads to changing members' };

/**
 * Reads each member before and after it has applied all entries that any member had applied at the start. Revisions
 * never fall. So if the last reading of a member has a lower revision than the first reading of another member, lag is
 * not the cause. This needs neither a leader nor an idle cluster, and works for learners too.
 */
export async function catchUp(
  { clock, prober }: ReaderDeps,
  responders: readonly Responder[],
): Promise<Map<bigint, CaughtUp | Failure>> {
  const readAfter = async ({ endpoint, now }: Responder, earlier: Reading | Failure): Promise<Reading | Failure> => {
    const reading = isFailure(earlier) ? earlier : await prober.read(endpoint);
    return isFailure(reading) || reading.id === now.id ? reading : changingMembers;
  };
  const started = await Promise.all(responders.map(async (one) => ({ one, first: await readAfter(one, one.now) })));
  // A member does not read its index and its revisions at the same moment, so each step needs its own reading.
  const indexed = await Promise.all(
    started.map(async ({ one, first }) => ({ one, first, second: await readAfter(one, first) })),
  );
  // The metrics of etcd show the commit index only after the member has synced its log.
  const index = Math.max(
    ...indexed.flatMap(({ second }) => (isFailure(second) ? 0 : [second.committedIndex, second.appliedIndex])),
  );
  const endMs = clock.nowMs() + Math.min(waitMsMax, prober.timeoutMs);
  const results = indexed.map(async ({ one, first, second }): Promise<[bigint, CaughtUp | Failure]> => {
    const { id } = one.now;
    if (isFailure(first)) return [id, first];
    let reading = second;
    while (!isFailure(reading) && reading.appliedIndex < index) {
      if (clock.nowMs() >= endMs) return [id, { problem: 'the member is too far behind' }];
      await delay(clock, pollMs);
      reading = await readAfter(one, reading);
    }
    const last = await readAfter(one, reading);
    return [id, isFailure(last) ? last : { first, last }];
  });
  return new Map(await Promise.all(results));
}
