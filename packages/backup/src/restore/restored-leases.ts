import { leasepb } from '@quorate/api';
import { copyBytes, latin1FromBytes } from '@quorate/base';
import type { WriteBucket } from '@quorate/bbolt';
import { leaseKey } from '@quorate/state-machine';
import type { LeaseRecord } from '../format/records.ts';
import type { Change } from './replay.ts';

/** A lease gets this TTL if it had ended before the job could ask for it. */
export const defaultTtlSeconds = 60;

/** Finds the leases that the keys have after the changes. The leases of the snapshot stay until they expire. */
export class RestoredLeases {
  private readonly leaseOfKey = new Map<string, bigint>();
  private readonly records = new Map<bigint, LeaseRecord>();

  apply({ record, fields }: Change): void {
    const { lease, keyStart, keyEnd } = fields;
    if (lease !== 0n) this.leaseOfKey.set(latin1FromBytes(record, keyStart, keyEnd), lease);
    else if (this.leaseOfKey.size > 0) this.leaseOfKey.delete(latin1FromBytes(record, keyStart, keyEnd));
  }

  addRecord(record: LeaseRecord): void {
    if (record.revision >= (this.records.get(record.id)?.revision ?? 0)) this.records.set(record.id, record);
  }

  get lacksRecords(): boolean {
    for (const id of this.leaseOfKey.values()) if (!this.records.has(id)) return true;
    return false;
  }

  /** @returns the number of leases that have got the default TTL */
  write(bucket: WriteBucket, snapshotRevision: number): number {
    let unknown = 0;
    for (const id of new Set(this.leaseOfKey.values())) {
      const record = this.records.get(id);
      if ((record?.revision ?? 0) <= snapshotRevision && bucket.get(leaseKey(id)) !== undefined) continue;
      if (record === undefined) unknown++;
      const lease = leasepb.Lease.create({ id, ttl: record?.ttlSeconds ?? defaultTtlSeconds });
      bucket.put(leaseKey(id), copyBytes(leasepb.Lease.encode(lease)));
    }
    return unknown;
  }
}
