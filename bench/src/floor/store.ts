import { etcdserverpb, mvccpb } from '@quorate/api';
import { latin1FromBytes } from '@quorate/base';

const { CompareTarget, DeleteRangeResponse, PutResponse, RangeResponse, ResponseHeader, ResponseOp } = etcdserverpb;
const { TxnResponse, WatchResponse } = etcdserverpb;
const { Event, EventType, KeyValue } = mvccpb;

/** Has what the client for Go needs to put a key and to take a lock. Values are not kept. */
export class Store {
  private revision = 1;
  private readonly keys = new Map<string, mvccpb.KeyValue>();
  private readonly watches = new Map<string, (event: etcdserverpb.WatchResponse) => void>();
  private lastWatchId = 0;

  header(): etcdserverpb.ResponseHeader {
    return ResponseHeader.create({ revision: this.revision });
  }

  /** Stores nothing, because the loads never read the key of a single put. */
  plainPut(): etcdserverpb.PutResponse {
    this.revision++;
    return PutResponse.create({ header: this.header() });
  }

  /** A range with an end returns its first or last created key. */
  range({ key, rangeEnd, maxCreateRevision, sortOrder }: etcdserverpb.RangeRequest): etcdserverpb.RangeResponse {
    const name = latin1FromBytes(key);
    const matches = (other: string) => (rangeEnd.length === 0 ? other === name : other.startsWith(name));
    let found: mvccpb.KeyValue | undefined;
    for (const [other, kv] of this.keys) {
      if (!matches(other) || kv.createRevision > (maxCreateRevision || Infinity)) continue;
      if (found === undefined || sortOrder === etcdserverpb.SortOrder.DESCEND) found = kv;
    }
    return RangeResponse.create({ header: this.header(), kvs: found === undefined ? [] : [found] });
  }

  txn({ compare, success, failure }: etcdserverpb.TxnRequest): etcdserverpb.TxnResponse {
    const succeeded = compare.every(({ key, target, createRevision, modRevision }) => {
      const kv = this.keys.get(latin1FromBytes(key));
      if (target === CompareTarget.CREATE) return (kv?.createRevision ?? 0) === (createRevision ?? 0);
      return (kv?.modRevision ?? 0) <= (modRevision ?? 0);
    });
    const responses = (succeeded ? success : failure).map(({ requestPut, requestRange }) => {
      if (requestRange !== undefined) return ResponseOp.create({ responseRange: this.range(requestRange) });
      const key = Uint8Array.from(requestPut?.key ?? []);
      const responsePut = this.plainPut();
      const { revision } = this;
      this.keys.set(latin1FromBytes(key), KeyValue.create({ key, createRevision: revision, modRevision: revision }));
      return ResponseOp.create({ responsePut });
    });
    return TxnResponse.create({ header: this.header(), succeeded, responses });
  }

  delete({ key }: etcdserverpb.DeleteRangeRequest): etcdserverpb.DeleteRangeResponse {
    const name = latin1FromBytes(key);
    this.revision++;
    this.keys.delete(name);
    this.notify(name, key);
    return DeleteRangeResponse.create({ header: this.header(), deleted: 1 });
  }

  /** A watch reports the delete of its key. */
  watch(request: etcdserverpb.WatchRequest, send: (response: etcdserverpb.WatchResponse) => void): void {
    if (request.createRequest === undefined) return;
    const { key, startRevision } = request.createRequest;
    const name = latin1FromBytes(key);
    const watchId = ++this.lastWatchId;
    send(WatchResponse.create({ header: this.header(), watchId, created: true }));
    this.watches.set(name, (response) => send({ ...response, watchId }));
    if ((this.keys.get(name)?.createRevision ?? Infinity) > startRevision) this.notify(name, key);
  }

  private notify(name: string, key: Uint8Array): void {
    const event = Event.create({ type: EventType.DELETE, kv: KeyValue.create({ key, modRevision: this.revision }) });
    this.watches.get(name)?.(WatchResponse.create({ header: this.header(), events: [event] }));
    this.watches.delete(name);
  }
}
