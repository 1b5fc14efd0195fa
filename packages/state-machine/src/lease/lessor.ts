import { decodeStored, leasepb } from '@quorate/api';
import {
  allocateUnsafe,
  assert,
  type Counter,
  copyBytes,
  finishSteps,
  type Histogram,
  type Logger,
  type Metrics,
  noMetrics,
  type Steps,
  silentLogger,
  writeUint32BE,
} from '@quorate/base';
import { type Backend, BucketId } from '@quorate/storage';
import type { LeaseAttachments } from '../mvcc/contract.ts';
import { MergeSort } from '../mvcc/merge-sort.ts';
import { AttachedKeys } from './attached-keys.ts';
import { Lease } from './lease.ts';

/** A long revocation can pause after it has collected or sorted this many keys. */
const keysPerStep = 1024;

/** A client cannot request a longer TTL. */
export const leaseTtlSecondsMax = 9_000_000_000;

/** Returns the shortest TTL that the server grants: one and a half election timeouts, in whole seconds. */
export function leaseTtlSecondsMin(electionTicks: number, heartbeatMs: number): number {
  return Math.ceil((Math.floor((3 * electionTicks) / 2) * heartbeatMs) / 1000);
}

export type LeaseBackend = Pick<Backend, 'put' | 'delete' | 'range'>;

export interface LessorDeps {
  readonly backend: LeaseBackend;
  readonly logger?: Logger;
  readonly metrics?: Metrics;
}

export interface LessorOptions {
  /** See {@link leaseTtlSecondsMin}. All members of a cluster must use the same value. */
  readonly ttlSecondsMin: number;
  /**
   * Returns whether the lessor writes a checkpoint to the backend. The lessor calls it for each one. By default it
   * writes all.
   */
  readonly persistsCheckpoints?: () => boolean;
}

/** Receives every change of the leases after it is made. */
export interface LeaseObserver {
  granted(lease: Lease): void;
  revoked(lease: Lease): void;
}

export type GrantResult =
  | { readonly ok: true; readonly ttlSeconds: number }
  | { readonly ok: false; readonly code: 'lease/exists' | 'lease/ttl-too-large' | 'lease/not-found' };

const ttlBuckets = Array.from({ length: 24 }, (_, i) => 2 ** i);

/**
 * Holds the leases and applies log entries to them, with the same result on every member. It stores them in bucket
 * `lease`.
 *
 * It does not know the time: `LeaseExpiry` does. Restore it before the key-value store, which attaches its keys while
 * it restores.
 */
export class Lessor implements LeaseAttachments {
  private backend: LeaseBackend;
  private readonly logger: Logger;
  private readonly options: LessorOptions;
  private readonly leases = new Map<bigint, Lease>();
  private grantCount = 0;
  private observer: LeaseObserver | undefined = undefined;
  private readonly grantedCounter: Counter;
  private readonly revokedCounter: Counter;
  private readonly ttlHistogram: Histogram;

  constructor(deps: LessorDeps, options: LessorOptions) {
    this.backend = deps.backend;
    this.logger = deps.logger ?? silentLogger;
    this.options = options;
    const metrics = deps.metrics ?? noMetrics;
    this.grantedCounter = metrics.counter('etcd_debugging_lease_granted_total', 'Leases granted');
    this.revokedCounter = metrics.counter('etcd_debugging_lease_revoked_total', 'Leases revoked');
    this.ttlHistogram = metrics.histogram(
      'etcd_debugging_lease_ttl_total',
      'Distribution of granted TTLs in seconds',
      ttlBuckets,
    );
    this.load();
  }

  /** Sets the only observer, which is the `LeaseExpiry` of this member. */
  observe(observer: LeaseObserver): void {
    assert(this.observer === undefined, 'a lessor has one observer');
    this.observer = observer;
  }

  /**
   * Replaces all leases with those of another backend, which holds a leader's snapshot. The member must not be the
   * primary.
   */
  restore(backend: LeaseBackend): void {
    this.backend = backend;
    for (const lease of this.leases.values()) {
      lease.isRevoked = true;
      this.observer?.revoked(lease);
    }
    this.load();
  }

  get size(): number {
    return this.leases.size;
  }

  has(id: bigint): boolean {
    return this.leases.has(id);
  }

  get(id: bigint): Lease | undefined {
    return this.leases.get(id);
  }

  /** Returns all leases in the order in which they were granted. */
  all(): IterableIterator<Lease> {
    return this.leases.values();
  }

  /** Returns the keys attached to a lease, not sorted. The result is empty when the lease does not exist. */
  keysOf(id: bigint): string[] {
    return this.attachedTo(id)?.toArray() ?? [];
  }

  attachedTo(id: bigint): AttachedKeys | undefined {
    return this.leases.get(id)?.keys;
  }

  /** Grants a lease. A TTL below the minimum is raised to the minimum. */
  grant(id: bigint, ttlSeconds: number): GrantResult {
    if (id === 0n) return { ok: false, code: 'lease/not-found' };
    if (ttlSeconds > leaseTtlSecondsMax) return { ok: false, code: 'lease/ttl-too-large' };
    if (this.leases.has(id)) return { ok: false, code: 'lease/exists' };
    const lease = new Lease(id, Math.max(ttlSeconds, this.options.ttlSecondsMin), 0, this.grantCount++);
    this.leases.set(id, lease);
    this.persist(lease);
    this.grantedCounter.add(1);
    this.ttlHistogram.observe(lease.ttlSeconds);
    this.observer?.granted(lease);
    return { ok: true, ttlSeconds: lease.ttlSeconds };
  }

  /** Returns the keys attached to a lease in ascending order, in which a revocation deletes them. */
  *keysInOrder(id: bigint): Steps<readonly string[]> {
    const keys: string[] = [];
    for (const key of this.leases.get(id)?.keys ?? []) if (keys.push(key) % keysPerStep === 0) yield;
    // Latin1 strings sort in byte order.
    if (keys.length <= keysPerStep) return keys.sort();
    const sorter = new MergeSort(keys.length, (a, b) => ((keys[a] as string) < (keys[b] as string) ? -1 : 1));
    while (!sorter.step(keysPerStep)) yield;
    const sorted: string[] = [];
    for (const at of sorter.order) if (sorted.push(keys[at] as string) % keysPerStep === 0) yield;
    return sorted;
  }

  /**
   * Revokes a lease.
   * @param deleteKeys receives the attached keys in ascending order, before the lease is removed. It is called only if
   * there are keys. Omit it when the keys are deleted already.
   * @returns false when the lease does not exist.
   */
  revoke(id: bigint, deleteKeys?: (keys: readonly string[]) => void): boolean {
    const lease = this.leases.get(id);
    if (lease === undefined) return false;
    if (deleteKeys !== undefined && (lease.keys?.size ?? 0) > 0) deleteKeys(finishSteps(this.keysInOrder(id)));
    this.leases.delete(id);
    this.backend.delete(BucketId.lease, leaseKey(id));
    lease.isRevoked = true;
    lease.keys = undefined;
    this.revokedCounter.add(1);
    this.observer?.revoked(lease);
    return true;
  }

  /** Stores the remaining TTL for the next primary. 0 clears the checkpoint. An unknown lease is ignored. */
  checkpoint(id: bigint, remainingTtlSeconds: number): void {
    const lease = this.leases.get(id);
    if (lease === undefined) return;
    lease.remainingTtlSeconds = remainingTtlSeconds;
    if (this.options.persistsCheckpoints?.() ?? true) this.persist(lease);
  }

  attach(id: bigint, key: string): void {
    const lease = this.leases.get(id);
    if (lease === undefined) {
      this.logger.warn('failed to attach a lease', { 'lease-id': leaseIdText(id), error: 'lease not found' });
      return;
    }
    lease.keys ??= new AttachedKeys();
    lease.keys.add(key);
  }

  detach(id: bigint, key: string): void {
    this.leases.get(id)?.keys?.delete(key);
  }

  private persist(lease: Lease): void {
    const value = leasepb.Lease.encode(
      leasepb.Lease.create({ id: lease.id, ttl: lease.ttlSeconds, remainingTtl: lease.remainingTtlSeconds }),
    );
    this.backend.put(BucketId.lease, leaseKey(lease.id), copyBytes(value));
  }

  private load(): void {
    this.leases.clear();
    this.backend.range(BucketId.lease, leaseKey(0n), undefined, Number.MAX_SAFE_INTEGER, (_key, value) => {
      const { id, ttl, remainingTtl } = decodeStored(leasepb.Lease, value);
      // etcd before 3.3.2 stored any TTL.
      const ttlSeconds = Math.min(Math.max(ttl, this.options.ttlSecondsMin), leaseTtlSecondsMax);
      this.leases.set(id, new Lease(id, ttlSeconds, remainingTtl, this.grantCount++));
      return true;
    });
  }
}

/** Formats the id for logs: the 64-bit two's complement as 16 lower-case hexadecimal digits. */
export function leaseIdText(id: bigint): string {
  return BigInt.asUintN(64, id).toString(16).padStart(16, '0');
}

/** Returns the key in bucket `lease`: the id as 8 big-endian bytes in two's complement. */
export function leaseKey(id: bigint): Uint8Array {
  const key = allocateUnsafe(8);
  const unsigned = BigInt.asUintN(64, id);
  writeUint32BE(Number(unsigned >> 32n), key, 0);
  writeUint32BE(Number(unsigned & 0xffff_ffffn), key, 4);
  return key;
}
