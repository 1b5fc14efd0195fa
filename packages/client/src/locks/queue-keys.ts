import type { ClientParts } from '../client-parts.ts';
import type { CallOptions } from '../connection/call-types.ts';
import { InvalidRequestError } from '../errors.ts';
import type { KeyValue, KeyValueReader } from '../keys/key-value.ts';
import type { RangeFilters } from '../keys/operations.ts';
import { op, Transaction } from '../keys/transaction.ts';
import { isQueueKey } from '../queues/is-queue-key.ts';

/** If other keys hide the keys of a queue, the next read has this many times more keys. */
const readGrowth = 16;

/** @throws InvalidRequestError */
export function requireQueueName(name: string): void {
  if (typeof name !== 'string') throw new InvalidRequestError('the name of a lock or an election must be a string');
}

/** Selects the first or the last keys of a queue, by their create revisions. */
interface QueueQuery extends Pick<RangeFilters, 'order' | 'maxCreateRevision'> {
  readonly name: string;
  readonly limit: number;
  /** A key that is read at the same revision. */
  readonly ownKey?: string;
}

/** Reads keys of a queue, and skips all other keys below its name. */
export async function readQueue<Value>(
  parts: ClientParts,
  reader: KeyValueReader<Value>,
  { name, ownKey, ...filters }: QueueQuery,
  options: CallOptions,
): Promise<{ readonly entries: KeyValue<Value>[]; readonly own: KeyValue<Value> | undefined }> {
  for (let { limit } = filters; ; limit *= readGrowth) {
    // The range does not use `keysOnly`, with which a server may omit the lease.
    const range = op.range({ prefix: `${name}/` }, { ...filters, sortBy: 'createRevision', limit });
    const read = new Transaction<Value>(parts, reader, [], [], []).do(range);
    const { results } = await (ownKey === undefined ? read : read.do(op.get(ownKey))).commit(options);
    const found = results[0]?.entries ?? [];
    const entries = found.filter((entry) => isQueueKey(name, entry));
    if (entries.length >= filters.limit || found.length < limit) return { entries, own: results[1] };
  }
}
