import { type etcdserverpb, type KeyRange, mvccpb, services } from '@quorate/api';
import { crc32c } from '@quorate/base';
import { type Caller, callPolicies } from '../connection/caller.ts';
import { CompactedError, EtcdError } from '../errors.ts';
import { revisionOf } from '../keys/operations.ts';

const { Range } = services.KV.methods;

interface SeenChange {
  readonly key: Uint8Array;
  readonly modRevision: number;
  /** It is 0 for a delete. */
  readonly version: number;
  readonly checksum: number;
}

export function isFutureRevision(error: unknown): boolean {
  return error instanceof EtcdError && error.symbol === 'ErrGRPCFutureRev';
}

function isDelete({ type }: mvccpb.Event): boolean {
  return type === mvccpb.EventType.DELETE;
}

function keysAfter(keys: number, event: mvccpb.Event): number {
  if (isDelete(event)) return keys - 1;
  return event.kv?.version === 1 ? keys + 1 : keys;
}

function changeOf({ key, modRevision, version, value }: mvccpb.KeyValue): SeenChange {
  // Unlike copyBytes, the constructor allocates no memory outside the heap for a short key.
  return { key: new Uint8Array(key), modRevision, version, checksum: crc32c(0, value) };
}

/**
 * Remembers enough of what a watch has received to tell whether a cluster still has this history. A restored or new
 * cluster uses the same revisions for other changes, and it has the same id if its members have the same URLs.
 */
export class SeenHistory {
  private readonly caller: Caller;
  private readonly range: KeyRange;
  private clusterId = 0n;
  /** The cluster has had at least this revision. */
  private revision = 0;
  private lastPut: SeenChange | undefined;
  private lastDelete: SeenChange | undefined;
  /** The number of keys in the range; undefined if the watch does not know all of them. */
  private keys: number | undefined;
  /** The last revision has arrived only in part, so the counts do not describe any revision. */
  private isPartial = false;

  constructor(caller: Caller, range: KeyRange) {
    this.caller = caller;
    this.range = range;
  }

  get isEmpty(): boolean {
    return this.revision === 0;
  }

  addHeader(header: etcdserverpb.ResponseHeader | undefined): void {
    // etcd's proxy makes up headers without an id, whose revision the cluster may not have reached.
    if (header === undefined || header.clusterId === 0n) return;
    this.clusterId = header.clusterId;
    this.addRevision(header.revision);
  }

  addRevision(revision: number): void {
    if (revision > this.revision) this.revision = revision;
  }

  addPage(kvs: readonly mvccpb.KeyValue[]): void {
    this.keys = (this.keys ?? 0) + kvs.length;
    let newest: mvccpb.KeyValue | undefined;
    for (const kv of kvs) if (kv.modRevision > ((newest ?? this.lastPut)?.modRevision ?? 0)) newest = kv;
    if (newest !== undefined) this.lastPut = changeOf(newest);
  }

  addEvents(events: readonly mvccpb.Event[], isPartial: boolean): void {
    const put = events.findLast((event) => !isDelete(event))?.kv;
    const deleted = events.findLast(isDelete)?.kv;
    this.isPartial = isPartial;
    if (this.keys !== undefined) this.keys = events.reduce(keysAfter, this.keys);
    if (put !== undefined) this.lastPut = changeOf(put);
    if (deleted !== undefined) this.lastDelete = changeOf(deleted);
  }

  /**
   * Compares the id, the revision and the last changes. The reads are linearizable, so a member that lags makes no
   * difference.
   */
  async isInCluster(): Promise<boolean> {
    let response: etcdserverpb.RangeResponse | undefined;
    try {
      for (const change of [this.lastPut, this.lastDelete]) {
        if (change === undefined) continue;
        response = await this.read({ key: change.key, revision: change.modRevision });
        if (response !== undefined && !this.isResultOf(change, response.kvs[0])) return false;
      }
    } catch (error) {
      if (isFutureRevision(error)) return false;
      throw error;
    }
    response ??= await this.read({ key: this.range.key, countOnly: true });
    if (response === undefined) return true;
    return (
      (this.clusterId === 0n || response.header?.clusterId === this.clusterId) && revisionOf(response) >= this.revision
    );
  }

  /**
   * Compares the number of keys at a revision, and looks for unknown puts. The server reads the whole range for this.
   */
  async hasSameKeys(revision: number): Promise<boolean> {
    if (this.keys === undefined || this.isPartial) return true;
    const minModRevision = (this.lastPut?.modRevision ?? 0) + 1;
    const response = await this.read({ ...this.range, revision, minModRevision, keysOnly: true, limit: 1 });
    return response === undefined || (response.count === this.keys && response.kvs.length === 0);
  }

  private isResultOf({ modRevision, version, checksum }: SeenChange, kv: mvccpb.KeyValue | undefined): boolean {
    // One transaction can put a key and delete a range that contains it.
    const isAmbiguous = this.lastPut?.modRevision === this.lastDelete?.modRevision;
    if (kv === undefined) return version === 0 || isAmbiguous;
    if (kv.modRevision !== modRevision) return false;
    return version === 0 ? isAmbiguous : kv.version === version && crc32c(0, kv.value) === checksum;
  }

  /** @returns undefined if the revision is compacted */
  private async read(request: Partial<etcdserverpb.RangeRequest>): Promise<etcdserverpb.RangeResponse | undefined> {
    try {
      return await this.caller.call(Range, Range.request.create(request), callPolicies.read);
    } catch (error) {
      if (error instanceof CompactedError) return undefined;
      throw error;
    }
  }
}
