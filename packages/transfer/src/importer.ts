import { assert, equalBytes, latin1FromBytes } from '@quorate/base';
import type { Destination } from './destination.ts';
import { type OriginalLeasePolicy, OriginalLeases } from './original-leases.ts';
import type { KeyRecord, SourceLease, StoredKey } from './record.ts';
import { Warnings } from './warnings.ts';

export type Effect = 'created' | 'changed' | 'unchanged';

export interface ImportOptions {
  readonly isDryRun: boolean;
  readonly originalLeases: OriginalLeasePolicy;
  /** Leaves every key that exists as it is, also if a client creates the key during the import. */
  readonly isOnlyMissing?: boolean;
  /** Is called for each key before it is written. */
  readonly onKey?: (key: Uint8Array, effect: Effect, current: StoredKey | undefined) => void;
}

/** A key as it will be written. */
interface Write extends StoredKey {
  /** Is set if the key returns to its original lease, which may end before the write. */
  readonly returning?: { readonly record: KeyRecord; readonly current: StoredKey | undefined };
}

/**
 * Members accept this by default: `--max-txn-ops` and `--max-request-bytes`, which also covers the names of the keys.
 */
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
  /** The number of keys that an import of the missing keys has left with another value. `counts` lacks them. */
  skippedKeys = 0;
  writtenKeys = 0;
  /** The number of keys in a transaction that was sent and has not succeeded. */
  unconfirmedKeys = 0;
  private readonly destination: Destination;
  private readonly options: ImportOptions;
  private readonly originals: OriginalLeases;
  /** The leases of the destination by those of the source. */
  private readonly leases = new Map<string, bigint>();
  private readonly planned = new Map<string, StoredKey>();
  private plannedBytes = 0;
  private writing: Promise<void> | undefined;
  private isStopped = false;

  constructor(destination: Destination, options: ImportOptions) {
    assert(!options.isOnlyMissing || destination.create !== undefined, 'the destination cannot create keys');
    this.destination = destination;
    this.options = options;
    this.originals = new OriginalLeases(destination, options.originalLeases);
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
    const writes: Write[] = [];
    for (const [i, record] of records.entries()) {
      const current = this.planned.get(latin1FromBytes(record.key)) ?? stored[i];
      if (this.options.isOnlyMissing && current !== undefined) {
        this.leave(record, current);
        this.options.onKey?.(record.key, 'unchanged', current);
        continue;
      }
      const effect = (await this.isMoved(record, current)) ? 'changed' : effectOf(record, current);
      this.counts[effect]++;
      this.options.onKey?.(record.key, effect, current);
      if (effect === 'unchanged') await this.compareExpiry(record, current?.lease ?? 0n);
      else writes.push(await this.writeOf(record, current));
    }
    if (this.options.isDryRun) this.plan(writes);
    else await this.inTransactions(writes, (part) => (this.writing = this.write(part)));
  }

  private async write(writes: readonly Write[]): Promise<void> {
    if (this.isStopped) return;
    this.unconfirmedKeys = writes.length;
    const keys = writes.map(({ key, value, lease }) => ({ key, value, lease }));
    let found: readonly (StoredKey | undefined)[] | undefined;
    try {
      if (this.options.isOnlyMissing) found = await this.destination.create?.(keys);
      else await this.destination.write(keys);
    } catch (error) {
      if (!this.destination.isLeaseMissing(error)) throw error;
      this.unconfirmedKeys = 0;
      const replaced = await this.withoutEndedLeases(writes);
      if (replaced.every((write, i) => write === writes[i])) throw error;
      return this.write(replaced);
    }
    this.unconfirmedKeys = 0;
    if (found === undefined) this.writtenKeys += writes.length;
    else await this.writeMissing(writes, found);
  }

  /** Repeats a transaction without the keys that clients have created since the import read them. */
  private async writeMissing(writes: readonly Write[], found: readonly (StoredKey | undefined)[]): Promise<void> {
    const missing = writes.filter((_, i) => found[i] === undefined);
    if (missing.length === writes.length) throw new Error('the cluster has refused keys that it does not have');
    for (const [i, write] of writes.entries()) {
      const current = found[i];
      if (current === undefined) continue;
      this.counts.created--;
      this.leave(write, current);
    }
    await this.inTransactions(missing, (part) => this.write(part));
  }

  /** Counts an existing key, which keeps its value and its lease. */
  private leave({ key, value }: Pick<StoredKey, 'key' | 'value'>, current: StoredKey): void {
    if (equalBytes(value, current.value)) this.counts.unchanged++;
    else {
      this.skippedKeys++;
      this.warnings.add('skipped', key);
    }
  }

  /** Chooses the lease again for each key whose original lease has ended during the import. */
  private async withoutEndedLeases(writes: readonly Write[]): Promise<Write[]> {
    const { ttls } = this.destination;
    ttls.clear();
    const replaced: Write[] = [];
    for (const write of writes) {
      const { lease, returning } = write;
      const hasEnded = returning !== undefined && (await ttls.secondsOf(lease)) === undefined;
      replaced.push(hasEnded ? await this.writeOf(returning.record, returning.current) : write);
    }
    return replaced;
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

  /**
   * Returns true if a key must go to its original lease even if it has its value. The owner may have chosen the present
   * lease itself, so only the word of the user replaces that lease.
   */
  private async isMoved({ key, lease }: KeyRecord, current: StoredKey | undefined): Promise<boolean> {
    if (this.options.originalLeases !== 'trusted' || lease === undefined || current === undefined) return false;
    const match = await this.originals.match(key, lease);
    return match.kind === 'original' && match.id !== current.lease;
  }

  /** Chooses the lease with which a key is written, and warns if its expiry changes. */
  private async writeOf(record: KeyRecord, current: StoredKey | undefined): Promise<Write> {
    const { key, value, lease } = record;
    const currentLease = current?.lease ?? 0n;
    if (lease === undefined) return { key, value, lease: await this.newLeaseFor(record, current) };
    if (currentLease !== 0n && (await this.isSameLease(lease, currentLease)))
      return { key, value, lease: currentLease };
    const match = await this.originals.match(key, lease);
    if (match.kind === 'original') {
      if (current !== undefined) this.warnings.add(currentLease === 0n ? 'leaseAdded' : 'leaseReturned', key);
      return { key, value, lease: match.id, returning: { record, current } };
    }
    const policy = this.options.originalLeases;
    const expectsOriginal = policy === 'trusted' || (policy === 'verified' && lease.origin !== undefined);
    if (match.kind === 'uncertain') this.warnings.add('leaseUncertain', key);
    else if (expectsOriginal && lease.ttlSeconds !== undefined) this.warnings.add('leaseEnded', key);
    return { key, value, lease: await this.newLeaseFor(record, current) };
  }

  /** Returns 0 if the source has no TTL. */
  private async newLeaseFor({ key, lease }: KeyRecord, current: StoredKey | undefined): Promise<bigint> {
    const currentLease = current?.lease ?? 0n;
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
