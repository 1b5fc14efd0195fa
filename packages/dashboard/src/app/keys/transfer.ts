import type { ByteString } from '../../gateway/bytes.ts';
import type { Gateway } from '../../gateway/gateway.ts';
import { readPages } from '../../gateway/pages.ts';
import { formatRecord, type KeyRecord } from './records.ts';

/** etcd accepts at most 128 operations in a transaction and 1.5 MiB in a request. */
const operationsMax = 100;
const transactionBytesMax = 1_000_000;

export interface ExportOptions {
  /** The revision to export; 0 for the current state. */
  readonly revision: number;
  readonly onProgress: (count: number) => void;
  readonly signal: AbortSignal;
}

/** Reads all keys with a prefix at one revision. Returns the file. */
export async function exportKeys(
  gateway: Gateway,
  prefix: ByteString,
  { revision, onProgress, signal }: ExportOptions,
): Promise<Blob> {
  const parts: Blob[] = [];
  let count = 0;
  for await (const { entries } of readPages(gateway, prefix, { revision, signal })) {
    // A blob keeps the text outside the memory of the page's scripts.
    parts.push(new Blob(entries.map((entry) => `${formatRecord(entry)}\n`)));
    count += entries.length;
    onProgress(count);
  }
  return new Blob(parts, { type: 'application/jsonl' });
}

/** Writes keys, many in one transaction. Keys that exist get the new value. */
export async function importKeys(
  gateway: Gateway,
  records: readonly KeyRecord[],
  onProgress: (count: number) => void,
  signal: AbortSignal,
): Promise<void> {
  const leases = new Map<string, string>();
  for (let start = 0; start < records.length; ) {
    const operations: object[] = [];
    const names = new Set<ByteString>();
    let bytes = 0;
    while (start < records.length && operations.length < operationsMax) {
      const { key, value, lease } = records[start] as KeyRecord;
      bytes += key.length + value.length;
      // A transaction cannot write a key twice.
      if (names.has(key) || (operations.length > 0 && bytes > transactionBytesMax)) break;
      names.add(key);
      const leaseFields = lease === undefined ? {} : { lease: await leaseFor(gateway, lease, leases) };
      operations.push({ request_put: { key: btoa(key), value: btoa(value), ...leaseFields } });
      start++;
    }
    await gateway.call('kv/txn', { success: operations }, { signal });
    onProgress(start);
  }
}

async function leaseFor(
  gateway: Gateway,
  { id, ttlSeconds }: NonNullable<KeyRecord['lease']>,
  leases: Map<string, string>,
): Promise<string> {
  const name = id === '' ? `${leases.size} of its own` : id;
  const known = leases.get(name);
  if (known !== undefined) return known;
  const { ID = '0' } = await gateway.call('lease/grant', { TTL: ttlSeconds });
  leases.set(name, ID);
  return ID;
}
