import { etcdserverpb } from '@quorate/api';
import { utf8FromBytes } from '@quorate/base';
import { nameOf } from '../checkers/operations.ts';
import type { AppliedEntry, Operation, Violation } from '../history/history.ts';
import { putsOf } from '../model/state.ts';
import type { BurstLimit } from '../scenario.ts';
import { type Burst, type BurstPut, pageBytes } from './burst-client.ts';

/** A key counts with at most this number of bytes besides its key and its value. */
const recordBytesMax = pageBytes + 20;

/** Returns the name of the limit that has rejected a request. */
export function limitOf(outcome: { readonly kind: string; readonly text?: string } | undefined): string | undefined {
  return /^quorate: write limit "(.*)" exceeded/.exec(outcome?.text ?? '')?.[1];
}

/**
 * Checks the write limits and the order of a connection's requests. The checker `responses` checks that the rejected
 * requests of key-value clients have no effect, and `agreement` that the members do not differ.
 */
export function checkLimits(
  limits: readonly BurstLimit[],
  bursts: readonly Burst[],
  operations: readonly Operation[],
  log: readonly AppliedEntry[],
): Violation[] {
  const ids = requestIdsByValue(log);
  const ofClient = (client: number) => bursts.filter((burst) => burst.client === client);
  const texts = [
    ...checkCauses(operations),
    ...bursts.flatMap((burst) => [...checkRejections(burst, ids)]),
    ...limits.flatMap((limit, client) => [...checkExactness(limit, ofClient(client))]),
  ];
  return [
    ...texts.map((text) => ({ checker: 'limits', text })),
    ...bursts.flatMap((burst) => [...checkOrder(burst, ids)]).map((text) => ({ checker: 'admission', text })),
  ];
}

function requestIdsByValue(log: readonly AppliedEntry[]): Map<string, bigint> {
  const ids = new Map<string, bigint>();
  for (const { data } of log) {
    const { put, header } = etcdserverpb.InternalRaftRequest.decode(data);
    if (put !== undefined && header !== undefined) ids.set(utf8FromBytes(put.value), header.id);
  }
  return ids;
}

const nameOfPut = ({ key, value }: BurstPut): string => `the put of ${value.replace(/\.+$/, '')} to ${key}`;

function* checkCauses(operations: readonly Operation[]): Iterable<string> {
  for (const operation of operations) {
    const limit = limitOf(operation.outcome);
    if (limit === undefined) continue;
    if (limit.startsWith('warn')) yield `${nameOf(operation)} was rejected by ${limit}, which only warns`;
    if (putsOf(operation.request).length === 0) yield `${nameOf(operation)} was rejected by ${limit}, but has no put`;
  }
}

function* checkRejections({ client, puts, deletion }: Burst, ids: ReadonlyMap<string, bigint>): Iterable<string> {
  if (limitOf(deletion) !== undefined) yield `a delete of burst client ${client} was rejected by ${limitOf(deletion)}`;
  for (const put of puts) {
    const limit = limitOf(put.outcome);
    if (limit === undefined) continue;
    if (limit !== `burst-${client}`) yield `${nameOfPut(put)} was rejected by the wrong limit ${limit}`;
    if (ids.has(put.value)) yield `${nameOfPut(put)} was rejected, but is in the log`;
  }
}

/** The network may reorder proposals, but a member numbers its proposals in the order in which it makes them. */
function* checkOrder({ puts, before, isSentInOrder }: Burst, ids: ReadonlyMap<string, bigint>): Iterable<string> {
  if (!isSentInOrder || before === undefined) return;
  let previous = 0n;
  for (const put of puts) {
    const id = ids.get(put.value) ?? previous;
    if (id < previous) yield `${nameOfPut(put)} was proposed before an earlier put of its connection`;
    previous = id;
  }
}

/**
 * A limit is exact while all writes go to one member that is up to date. So each put of a burst is accepted if it fits,
 * and only then. The check ends at the first unknown outcome, because that request may be applied at any later time.
 */
function* checkExactness({ resource, max }: BurstLimit, bursts: readonly Burst[]): Iterable<string> {
  for (const { before, puts, deletion } of bursts) {
    if (puts.some(({ outcome }) => outcome.kind === 'unknown')) return;
    // A put that fails for another reason has used the limit for a while, and may have been applied (NOSPACE).
    const isClean = puts.every(({ outcome }) => outcome.kind === 'ok' || limitOf(outcome) !== undefined);
    if (before !== undefined && isClean) {
      const accepted = puts.filter(({ outcome }) => outcome.kind === 'ok');
      const rejected = puts.filter(({ outcome }) => outcome.kind !== 'ok');
      const used = resource === 'keys' ? before.size : sum([...before.values()]);
      const growthOf = ({ key, value }: BurstPut, extraBytes: number) =>
        resource === 'keys'
          ? Number(!before.has(key))
          : key.length + value.length + extraBytes - (before.get(key) ?? 0);
      // An existing key may grow above a limit of bytes. No value of a burst is as large as the allowance for that.
      const least = sum(
        accepted.map((put) => (before.has(put.key) ? Math.min(0, growthOf(put, pageBytes)) : growthOf(put, pageBytes))),
      );
      const most = sum(accepted.map((put) => Math.max(0, growthOf(put, recordBytesMax))));
      if (least > 0 && used + least > max)
        yield `${accepted.map(nameOfPut).join(', ')} added ${least} to ${used}, above ${resource}=${max}`;
      for (const put of rejected) {
        const growth = growthOf(put, recordBytesMax);
        if (before.has(put.key) || used + most + growth <= max)
          yield `${nameOfPut(put)} was rejected, but adds only ${growth} to ${used + most}, within ${resource}=${max}`;
      }
    }
    if (deletion?.kind === 'unknown') return;
  }
}

const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);
