import { etcdserverpb, GrpcStatus, services } from '@quorate/api';
import { type Client, EtcdError } from '@quorate/client';
import type { Session } from '../session.ts';
import type { KeyRecord } from './record.ts';

const { Txn } = services.KV.methods;
const { LeaseGrant } = services.Lease.methods;
const { PutRequest, RangeRequest, RequestOp } = etcdserverpb;

/** Members accept this by default: `--max-txn-ops` and `--max-request-bytes`, which also covers the names of the keys. */
const operationsMax = 128;
const batchBytesMax = 1_000_000;

/** What a writer has done, or would do. */
export interface WriteCounts {
  created: number;
  changed: number;
  unchanged: number;
}

/** Writes keys in transactions. Keys that already have their value stay as they are. */
export class BatchWriter {
  readonly counts: WriteCounts = { created: 0, changed: 0, unchanged: 0 };
  private readonly session: Session;
  private readonly client: Client;
  private readonly isDryRun: boolean;
  /** The leases of this cluster by those in the file. */
  private readonly leases = new Map<string, bigint>();
  private readonly batch = new Map<string, KeyRecord>();
  private bytes = 0;
  private writtenKeys = 0;

  constructor(session: Session, client: Client, isDryRun: boolean) {
    this.session = session;
    this.client = client;
    this.isDryRun = isDryRun;
  }

  async add(record: KeyRecord): Promise<void> {
    const size = record.key.length + record.value.length;
    const name = Buffer.from(record.key).toString('latin1');
    // A transaction must not write a key twice.
    const isFull = this.batch.size >= operationsMax || this.bytes + size > batchBytesMax;
    if (isFull || this.batch.has(name)) await this.flush();
    this.batch.set(name, record);
    this.bytes += size;
  }

  async flush(): Promise<void> {
    const records = [...this.batch.values()];
    this.batch.clear();
    this.bytes = 0;
    if (records.length === 0) return;
    const reads = records.map(({ key }) => RequestOp.create({ requestRange: RangeRequest.create({ key }) }));
    const responses = await this.commit(reads);
    const writes: etcdserverpb.RequestOp[] = [];
    for (const [i, { key, value, lease }] of records.entries()) {
      const current = responses[i]?.responseRange?.kvs[0];
      if (current === undefined) this.counts.created++;
      else if (lease === undefined && current.lease === 0n && Buffer.compare(current.value, value) === 0) {
        this.counts.unchanged++;
        continue;
      } else this.counts.changed++;
      if (this.isDryRun) continue;
      const requestPut = PutRequest.create({ key, value, lease: await this.leaseOf(lease) });
      writes.push(RequestOp.create({ requestPut }));
    }
    if (writes.length > 0) await this.commit(writes);
  }

  /** Tells the user that the cluster has a part of the keys. */
  reportInterruption(): void {
    if (this.writtenKeys > 0)
      this.session.program.stderr.write(`${this.writtenKeys} keys were written before the error\n`);
  }

  /** Executes operations in one transaction, or in several ones if the member has lower limits than the default. */
  private async commit(operations: etcdserverpb.RequestOp[]): Promise<etcdserverpb.ResponseOp[]> {
    const canSplit = (error: unknown): boolean => operations.length > 1 && isTooLarge(error);
    try {
      const request = Txn.request.create({ success: operations });
      const { responses } = await this.session.tryCall(this.client, Txn, request, { isExpected: canSplit });
      this.writtenKeys += responses.filter(({ responsePut }) => responsePut !== undefined).length;
      return responses;
    } catch (error) {
      if (!canSplit(error)) throw error;
      const half = operations.length >> 1;
      return [...(await this.commit(operations.slice(0, half))), ...(await this.commit(operations.slice(half)))];
    }
  }

  /** Keys that had the same lease get the same one again. */
  private async leaseOf(lease: KeyRecord['lease']): Promise<bigint> {
    if (lease === undefined) return 0n;
    const name = `${lease.id} ${lease.ttlSeconds}`;
    const known = this.leases.get(name);
    if (known !== undefined) return known;
    const request = LeaseGrant.request.create({ ttl: lease.ttlSeconds });
    const { id } = await this.session.tryCall(this.client, LeaseGrant, request);
    this.leases.set(name, id);
    return id;
  }
}

function isTooLarge(error: unknown): boolean {
  if (!(error instanceof EtcdError)) return false;
  const { code, symbol } = error;
  // The limit of gRPC has no name in etcd.
  if (symbol === undefined) return code === GrpcStatus.ResourceExhausted;
  return symbol === 'ErrGRPCTooManyOps' || symbol === 'ErrGRPCRequestTooLarge';
}

/** Tells what a writer has done. */
export function summary({ created, changed, unchanged }: WriteCounts, isDryRun: boolean): string {
  return `created: ${created}, changed: ${changed}, unchanged: ${unchanged}${isDryRun ? ' (nothing was written)' : ''}\n`;
}
