import { type etcdserverpb, type KeyRange, type mvccpb, prefixRangeEnd } from '@quorate/api';
import { concatBytes, equalBytes } from '@quorate/base';

/**
 * Adds a prefix to the keys in requests and removes it from those in responses. Callers do not see the prefix. An empty
 * key stays empty, so that the server rejects it as it does without a prefix.
 */
export class Namespace {
  private readonly prefix: Uint8Array;
  private readonly end: Uint8Array;

  constructor(prefix: Uint8Array) {
    this.prefix = prefix;
    this.end = prefixRangeEnd(prefix);
  }

  get isEmpty(): boolean {
    return this.prefix.length === 0;
  }

  prefixKey(key: Uint8Array): Uint8Array {
    return key.length === 0 ? key : concatBytes([this.prefix, key]);
  }

  /** The name of a lock or an election may be empty. */
  prefixName(name: Uint8Array): Uint8Array {
    return concatBytes([this.prefix, name]);
  }

  unprefixKey(key: Uint8Array): Uint8Array {
    return key.subarray(this.prefix.length);
  }

  prefixRange<T extends KeyRange>(request: T): T {
    return { ...request, key: this.prefixKey(request.key), rangeEnd: this.prefixRangeEnd(request.rangeEnd) };
  }

  /** In a watch an empty key is valid and means the first key. */
  prefixWatch(range: KeyRange): KeyRange {
    return this.prefixRange(range.key.length === 0 ? { ...range, key: Uint8Array.of(0) } : range);
  }

  private prefixRangeEnd(rangeEnd: Uint8Array): Uint8Array {
    if (rangeEnd.length === 0) return rangeEnd;
    return rangeEnd.length === 1 && rangeEnd[0] === 0 ? this.end : concatBytes([this.prefix, rangeEnd]);
  }

  unprefixKeyValue(kv: mvccpb.KeyValue): mvccpb.KeyValue {
    return { ...kv, key: this.unprefixKey(kv.key) };
  }

  prefixTxn(request: etcdserverpb.TxnRequest): etcdserverpb.TxnRequest {
    return {
      ...request,
      compare: request.compare.map((compare) => this.prefixRange(compare)),
      success: request.success.map((op) => this.prefixOp(op)),
      failure: request.failure.map((op) => this.prefixOp(op)),
    };
  }

  private prefixOp(op: etcdserverpb.RequestOp): etcdserverpb.RequestOp {
    const { requestRange, requestPut, requestDeleteRange, requestTxn } = op;
    if (requestRange !== undefined) {
      // etcd's proxy lets a transaction read the empty key, and a backup job notices a namespace by that.
      const key = concatBytes([this.prefix, requestRange.key]);
      return { ...op, requestRange: { ...this.prefixRange(requestRange), key } };
    }
    if (requestPut !== undefined) return { ...op, requestPut: { ...requestPut, key: this.prefixKey(requestPut.key) } };
    if (requestDeleteRange !== undefined) return { ...op, requestDeleteRange: this.prefixRange(requestDeleteRange) };
    if (requestTxn !== undefined) return { ...op, requestTxn: this.prefixTxn(requestTxn) };
    return op;
  }

  unprefixRange(response: etcdserverpb.RangeResponse): etcdserverpb.RangeResponse {
    return { ...response, kvs: response.kvs.map((kv) => this.unprefixKeyValue(kv)) };
  }

  unprefixPut(response: etcdserverpb.PutResponse): etcdserverpb.PutResponse {
    const { prevKv } = response;
    return prevKv === undefined ? response : { ...response, prevKv: this.unprefixKeyValue(prevKv) };
  }

  unprefixDeleteRange(response: etcdserverpb.DeleteRangeResponse): etcdserverpb.DeleteRangeResponse {
    return { ...response, prevKvs: response.prevKvs.map((kv) => this.unprefixKeyValue(kv)) };
  }

  unprefixTxn(response: etcdserverpb.TxnResponse): etcdserverpb.TxnResponse {
    return { ...response, responses: response.responses.map((op) => this.unprefixOp(op)) };
  }

  private unprefixOp(op: etcdserverpb.ResponseOp): etcdserverpb.ResponseOp {
    const { responseRange, responsePut, responseDeleteRange, responseTxn } = op;
    if (responseRange !== undefined) return { ...op, responseRange: this.unprefixRange(responseRange) };
    if (responsePut !== undefined) return { ...op, responsePut: this.unprefixPut(responsePut) };
    if (responseDeleteRange !== undefined)
      return { ...op, responseDeleteRange: this.unprefixDeleteRange(responseDeleteRange) };
    if (responseTxn !== undefined) return { ...op, responseTxn: this.unprefixTxn(responseTxn) };
    return op;
  }

  unprefixEvent(event: mvccpb.Event): mvccpb.Event {
    const { kv, prevKv } = event;
    return {
      ...event,
      kv: kv === undefined ? kv : this.unprefixKeyValue(kv),
      prevKv: prevKv === undefined ? prevKv : this.unprefixKeyValue(prevKv),
    };
  }

  unprefixTimeToLive(response: etcdserverpb.LeaseTimeToLiveResponse): etcdserverpb.LeaseTimeToLiveResponse {
    // A lease may also have keys of other namespaces.
    const own = response.keys.filter((key) => equalBytes(key.subarray(0, this.prefix.length), this.prefix));
    return { ...response, keys: own.map((key) => this.unprefixKey(key)) };
  }
}
