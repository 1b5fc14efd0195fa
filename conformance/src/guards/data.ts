import { bytes, type Client, op } from '@quorate/client';

/** The restricted user may read this prefix. */
export const DATA = 'data/';
export const LARGE_VALUES = `${DATA}large/`;
export const SMALL_VALUES = `${DATA}small/`;
/** The restricted user may read and write this prefix. */
export const TENANT = 'tenant/';

const BATCH_BYTES_MAX = 1_000_000;
const BATCH_KEYS_MAX = 128;
const WRITERS = 4;

export const keyAt = (prefix: string, index: number): string => `${prefix}${String(index).padStart(7, '0')}`;

/** Returns the key range of a prefix that ends with a slash. */
export const rangeOf = (prefix: string) => ({
  key: Buffer.from(prefix),
  rangeEnd: Buffer.from(`${prefix.slice(0, -1)}0`),
});

/** Calls `work` with each index below `count`. At most `width` calls run at the same time. */
export async function inParallel(count: number, width: number, work: (index: number) => Promise<unknown>) {
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < count) await work(next++);
  };
  await Promise.all(Array.from({ length: width }, worker));
}

/** Writes `count` keys in transactions. The values are not in the order of their keys, so a sort has work to do. */
export async function fill(client: Client, prefix: string, count: number, valueBytes: number): Promise<void> {
  const batchKeys = Math.max(1, Math.min(BATCH_KEYS_MAX, Math.floor(BATCH_BYTES_MAX / valueBytes)));
  const space = client.withValues(bytes);
  await inParallel(Math.ceil(count / batchKeys), WRITERS, (batch) => {
    const first = batch * batchKeys;
    const puts = Array.from({ length: Math.min(batchKeys, count - first) }, (_, offset) =>
      op.put(keyAt(prefix, first + offset), Buffer.alloc(valueBytes, ((first + offset) * 101) % 251)),
    );
    return space
      .transaction()
      .do(...puts)
      .commit();
  });
}
