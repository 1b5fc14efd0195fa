import { assert, equalBytes, latin1FromBytes, utf8FromBytes } from '@quorate/base';
import type { Destination } from './destination.ts';
import { quoted } from './file-error.ts';
import { type OriginalLeasePolicy, OriginalLeases } from './original-leases.ts';
import type { KeyRecord, SourceLease, StoredKey } from './record.ts';
import { Warnings } from './warnings.ts';

export type Effect = 'created' | 'changed' | 'unchanged';

export interface ImportOptions {
  readonly isDryRun: boolean;
  readonly originalLeases: OriginalLeasePolicy;
  /** Leaves every key that exists as it is, also if a client creates the key during the import. */
  readonly isOnlyMissing?: boolean;
  /** Writes the keys without leases, so that they never expire. */
  readonly dropsLeases?: boolean;
  /** The TTL of the leases whose source does not tell it. */
  readonly unknownTtlSeconds?: number | undefined;
  /** Is called for each key before it is written. */
  readonly onKey?: (key: Uint8Array, effect: Effect, current: StoredKey | undefined) => void;
}

/** A key has a lease at the source, and the import could only guess when it should expire. */
export class UnknownTtlError extends Error {
  constructor(key: Uint8Array) {
    super(`the key ${quoted(utf8FromBytes(key))} has a lease, but the file has no TTL for it`);
  }
}

/** A key as it will be written. */
interface Write extends StoredKey {
  /** These two choose the lease again if it ends before the write. */
  readonly record: KeyRecord;
  readonly current: StoredKey | undefined;
  readonly isNewLease?: boolean;
}

/**
 * Members accept this by default: `--max-txn-ops` and `--max-request-bytes`, which also covers the names of the keys.
 */
const operationsMax = 128;
const requestBytesMax = 1.5 * 1024 * 1024;
const batchBytesMax = 1_000_000;
/** A transaction is repeated this often with other leases, because its leases have ended. */
const leaseRetriesMax = 3;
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
      batch.set(name, this.options.dropsLeases ? { ...record, lease: undefined } : record);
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
      const effect = (await this.isMoved(record, current)) ? 'changed' : this.effectOf(record, current);
      this.counts[effect]++;
      this.options.onKey?.(record.key, effect, current);
      if (effect === 'unchanged') await this.compareExpiry(record, current?.lease ?? 0n);
      else writes.push(await this.writeOf(record, current));
    }
    if (this.options.isDryRun) this.plan(writes);
    else await this.inTransactions(writes, (part) => (this.writing = this.write(part)));
  }

  private async write(writes: readonly Write[], retries = 0): Promise<void> {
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
      if (retries === leaseRetriesMax || replaced.every((write, i) => write === writes[i])) throw error;
      return this.write(replaced, retries + 1);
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

  /** Chooses the lease again for each key whose lease has ended during the import. */
  private async withoutEndedLeases(writes: readonly Write[]): Promise<Write[]> {
    const { ttls } = this.destination;
    ttls.clear();
    const replaced: Write[] = [];
    for (const write of writes) {
      const { lease, record, current, isNewLease } = write;
      if (lease === 0n || (await ttls.secondsOf(lease)) !== undefined) replaced.push(write);
      else if (isNewLease) replaced.push({ ...write, lease: await this.newLeaseFor(record, lease) });
      // The end of its lease has deleted the present key.
      else replaced.push(await this.writeOf(record, current?.lease === lease ? undefined : current));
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
    if (currentLease === 0n) this.warnings.add('alreadyPermanent', key);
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

  /**
   * Chooses the lease with which a key is written, and warns if its expiry changes. A key that has a lease at the
   * source or in the cluster stays without one only with `dropsLeases`.
   * @throws UnknownTtlError
   */
  private async writeOf(record: KeyRecord, current: StoredKey | undefined): Promise<Write> {
    const { key, value, lease } = record;
    const currentLease = current?.lease ?? 0n;
    const withLease = (id: bigint): Write => ({ key, value, lease: id, record, current });
    if (this.options.dropsLeases) return withLease(0n);
    if (lease === undefined) {
      if (currentLease !== 0n) this.warnings.add('leaseKept', key);
      return withLease(currentLease);
    }
    if (currentLease !== 0n && (await this.isSameLease(lease, currentLease))) return withLease(currentLease);
    const match = await this.originals.match(key, lease);
    if (match.kind === 'original') {
      if (current !== undefined) this.warnings.add(currentLease === 0n ? 'leaseAdded' : 'leaseReturned', key);
      return withLease(match.id);
    }
    if (this.ttlOf(record) === undefined) throw new UnknownTtlError(key);
    const policy = this.options.originalLeases;
    const expectsOriginal = policy === 'trusted' || (policy === 'verified' && lease.origin !== undefined);
    if (match.kind === 'uncertain') this.warnings.add('leaseUncertain', key);
    else if (expectsOriginal) this.warnings.add('leaseEnded', key);
    if (current !== undefined) this.warnings.add(currentLease === 0n ? 'leaseAdded' : 'leaseReplaced', key);
    return { ...withLease(await this.newLeaseFor(record)), isNewLease: true };
  }

  /** @param ended is a lease of this import that has expired, because the import takes longer than its TTL */
  private async newLeaseFor(record: KeyRecord, ended?: bigint): Promise<bigint> {
    if (this.options.isDryRun) return 0n;
    const ttlSeconds = this.ttlOf(record) as number;
    const name = `${record.lease?.id} ${ttlSeconds}`;
    const known = this.leases.get(name);
    const id = known === undefined || known === ended ? await this.destination.grant(ttlSeconds) : known;
    this.leases.set(name, id);
    return id;
  }

  private ttlOf({ lease }: KeyRecord): number | undefined {
    return lease && (lease.ttlSeconds ?? this.options.unknownTtlSeconds);
  }

  private effectOf(record: KeyRecord, current: StoredKey | undefined): Effect {
    if (current === undefined) return 'created';
    const needsLease = current.lease === 0n && this.ttlOf(record) !== undefined;
    return equalBytes(current.value, record.value) && !needsLease ? 'unchanged' : 'changed';
  }

  private async isSameLease({ id, ttlSeconds }: SourceLease, currentLease: bigint): Promise<boolean> {
    if (id !== currentLease.toString(16)) return false;
    return ttlSeconds === undefined || ttlSeconds === (await this.destination.ttls.secondsOf(currentLease));
  }
}
