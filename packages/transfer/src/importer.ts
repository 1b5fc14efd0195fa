import { equalBytes, latin1FromBytes } from '@quorate/base';
import type { LeaseTtls } from './lease-ttls.ts';
import type { KeyRecord, SourceLease, StoredKey } from './record.ts';
import { Warnings } from './warnings.ts';

/** The cluster that an import writes to. `read` and `write` each make one transaction. */
export interface Destination {
  readonly ttls: LeaseTtls;
  read(keys: readonly Uint8Array[]): Promise<readonly (StoredKey | undefined)[]>;
  write(keys: readonly StoredKey[]): Promise<void>;
  grant(ttlSeconds: number): Promise<bigint>;
  /** Returns true if a transaction was rejected for its size. */
  isTooLarge(error: unknown): boolean;
}

export type Effect = 'created' | 'changed' | 'unchanged';

export interface ImportOptions {
  readonly isDryRun: boolean;
  /** Is called for each key before it is written. */
  readonly onKey?: (key: Uint8Array, effect: Effect, current: StoredKey | undefined) => void;
}

/** Members accept this by default: `--max-txn-ops` and `--max-request-bytes`, which also covers the names of the keys. */
const operationsMax = 128;
const requestBytesMax = 1.5 * 1024 * 1024;
const batchBytesMax = 1_000_000;
/** A dry run remembers its first writes, so that it counts a repeated key as the import does. */
const plannedKeysMax = 10_000;
const plannedBytesMax = 8_000_000;

/** Writes keys in transactions. A key that already has its value is not written, so it keeps its lease. */
export class Importer {
  readonly counts: Record<Effect, number> = { created: 0, changed: 0, unchanged: 0 };
  readonly warnings = new Warnings();
  writtenKeys = 0;
  /** The number of keys in a transaction that was sent and has not succeeded. */
  unconfirmedKeys = 0;
  private readonly destination: Destination;
  private readonly options: ImportOptions;
  /** The leases of the destination by those of the source. */
  private readonly leases = new Map<string, bigint>();
  private readonly planned = new Map<string, StoredKey>();
  private plannedBytes = 0;
  private writing: Promise<void> | undefined;
  private isStopped = false;

  constructor(destination: Destination, options: ImportOptions) {
    this.destination = destination;
    this.options = options;
  }

  async run(records: AsyncIterable<KeyRecord>): Promise<void> {
    let batch = new Map<string, KeyRecord>();
    let bytes = 0;
    for await (const record of records) {
      const size = record.key.length + record.value.length;
      const name = latin1FromBytes(record.key);
      if (size > requestBytesMax) this.warnings.add('large', record.key);
      // A transaction must not write a key twice.
      if (batch.size >= operationsMax || bytes + size > batchBytesMax || batch.has(name)) {
        await this.importBatch([...batch.values()]);
        if (this.isStopped) return;
        batch = new Map();
        bytes = 0;
      }
      batch.set(name, record);
      bytes += size;
    }
    if (batch.size === 0) this.warnings.add('empty');
    await this.importBatch([...batch.values()]);
  }

  /** Prevents further writes, and resolves when `writtenKeys` is final. */
  async stop(): Promise<void> {
    this.isStopped = true;
    await this.writing?.catch(() => {});
  }

  private async importBatch(records: readonly KeyRecord[]): Promise<void> {
    const stored: (StoredKey | undefined)[] = [];
    await this.inTransactions(records, async (part) => {
      stored.push(...(await this.destination.read(part.map(({ key }) => key))));
    });
    const writes: StoredKey[] = [];
    for (const [i, record] of records.entries()) {
      const current = this.planned.get(latin1FromBytes(record.key)) ?? stored[i];
      const effect = effectOf(record, current);
      this.counts[effect]++;
      this.options.onKey?.(record.key, effect, current);
      if (effect === 'unchanged') await this.compareExpiry(record, current?.lease ?? 0n);
      else writes.push({ key: record.key, value: record.value, lease: await this.leaseFor(record, current) });
    }
    if (this.options.isDryRun) this.plan(writes);
    else await this.inTransactions(writes, (part) => (this.writing = this.write(part)));
  }

  private async write(keys: readonly StoredKey[]): Promise<void> {
    if (this.isStopped) return;
    this.unconfirmedKeys = keys.length;
    await this.destination.write(keys);
    this.unconfirmedKeys = 0;
    this.writtenKeys += keys.length;
  }

  private plan(writes: readonly StoredKey[]): void {
    for (const write of writes) {
      this.plannedBytes += write.key.length + write.value.length;
      if (this.planned.size >= plannedKeysMax || this.plannedBytes > plannedBytesMax) return;
      this.planned.set(latin1FromBytes(write.key), write);
    }
  }

  /** Sends items in one transaction, or in several ones if the member has lower limits than the default. */
  private async inTransactions<Item>(items: readonly Item[], send: (part: readonly Item[]) => Promise<void>) {
    if (items.length === 0) return;
    try {
      await send(items);
    } catch (error) {
      if (items.length === 1 || !this.destination.isTooLarge(error)) throw error;
      await this.inTransactions(items.slice(0, items.length >> 1), send);
      await this.inTransactions(items.slice(items.length >> 1), send);
    }
  }

  private async compareExpiry({ key, lease }: KeyRecord, currentLease: bigint): Promise<void> {
    if (lease === undefined) return;
    if (currentLease === 0n) this.warnings.add('leaseNotCopied', key);
    else if (
      lease.ttlSeconds !== undefined &&
      lease.ttlSeconds !== (await this.destination.ttls.secondsOf(currentLease))
    )
      this.warnings.add('ttlDiffers', key);
  }

  /** Returns the lease with which a key is written, and warns if its expiry changes. */
  private async leaseFor({ key, lease }: KeyRecord, current: StoredKey | undefined): Promise<bigint> {
    const currentLease = current?.lease ?? 0n;
    if (currentLease !== 0n && lease !== undefined && (await this.isSameLease(lease, currentLease)))
      return currentLease;
    if (lease?.ttlSeconds === undefined) {
      if (currentLease !== 0n) this.warnings.add('leaseRemoved', key);
      else if (lease !== undefined) this.warnings.add('leaseNotCopied', key);
      return 0n;
    }
    if (current !== undefined) this.warnings.add(currentLease === 0n ? 'leaseAdded' : 'leaseReplaced', key);
    if (this.options.isDryRun) return 0n;
    const name = `${lease.id} ${lease.ttlSeconds}`;
    const id = this.leases.get(name) ?? (await this.destination.grant(lease.ttlSeconds));
    this.leases.set(name, id);
    return id;
  }

  private async isSameLease({ id, ttlSeconds }: SourceLease, currentLease: bigint): Promise<boolean> {
    if (id !== currentLease.toString(16)) return false;
    return ttlSeconds === undefined || ttlSeconds === (await this.destination.ttls.secondsOf(currentLease));
  }
}

function effectOf({ value, lease }: KeyRecord, current: StoredKey | undefined): Effect {
  if (current === undefined) return 'created';
  const needsLease = current.lease === 0n && lease?.ttlSeconds !== undefined;
  return equalBytes(current.value, value) && !needsLease ? 'unchanged' : 'changed';
}
