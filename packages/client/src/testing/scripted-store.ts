import { etcdserverpb, type KeyRange, type mvccpb, services } from '@quorate/api';
import { latin1FromBytes, latin1ToBytes } from '@quorate/base';
import type { ClientOptions } from '../client.ts';
import { type Exchange, lost, ScriptedMembers, type Status, statusOf, track } from './scripted-members.ts';

const { Range, Put, Txn } = services.KV.methods;
const { LeaseGrant, LeaseRevoke, LeaseKeepAlive, LeaseTimeToLive } = services.Lease.methods;
const { Watch } = services.Watch.methods;
const { CompareResult, SortOrder, SortTarget } = etcdserverpb;

function contains({ key, rangeEnd }: KeyRange, kv: mvccpb.KeyValue): boolean {
  const [from, end, name] = [latin1FromBytes(key), latin1FromBytes(rangeEnd), latin1FromBytes(kv.key)];
  return end === '' ? name === from : name >= from && (end === '\0' || name < end);
}

/** One member with a simple model of keys, leases and watches. In keys and values, one character is one byte. */
export class ScriptedStore extends ScriptedMembers {
  revision = 1;
  clusterId = 7n;
  readonly keys = new Map<string, mvccpb.KeyValue>();
  /** Has the time to live of each lease. A lease expires only when the test says so. */
  readonly leases = new Map<bigint, number>();
  isRenewing = true;
  /** While this is false, the watches get neither events nor progress. */
  isNotifying = true;
  /** Runs before each transaction that may write. `lost` loses the response, and another status rejects the request. */
  beforeWrite: () => Status | undefined = () => undefined;
  private readonly history: { type: number; kv: mvccpb.KeyValue }[] = [];
  private watchers: { stream: Exchange; create: etcdserverpb.WatchCreateRequest }[] = [];

  constructor(options?: ClientOptions) {
    super(['a'], options);
    this.handle(services.Maintenance.methods.Status, () => ({ version: '3.7.0' }));
    this.handle(Range, (request) => this.range(request));
    this.handle(Put, (request) => this.applyPut(request));
    this.handle(Txn, (request) => this.transact(request));
    this.handle(Watch, (request, stream) => this.serveWatch(request, stream));
    this.handle(LeaseGrant, ({ id, ttl }) =>
      this.leases.has(id) ? statusOf('ErrGRPCLeaseExist') : this.leases.set(id, ttl) && { id, ttl },
    );
    this.handle(LeaseTimeToLive, ({ id }) => ({
      ttl: this.leases.get(id) ?? -1,
      keys: [...this.keys.values()].filter(({ lease }) => lease === id).map(({ key }) => key),
    }));
    this.handle(LeaseRevoke, ({ id }) => this.expire(id) ?? {});
    this.handle(LeaseKeepAlive, ({ id }) => (this.isRenewing ? { id, ttl: this.leases.get(id) ?? 0 } : undefined));
  }

  /** Runs a call that needs no time, and returns its result. */
  async run<Value>(call: Promise<Value>): Promise<Value> {
    const outcome = track(call);
    await this.advance();
    if (outcome.state === 'pending') throw new Error('the call has not ended');
    return await call;
  }

  get values(): string[] {
    return [...this.keys.values()].map(({ value }) => latin1FromBytes(value));
  }

  /** Lists the first key of each open watch. */
  get watched(): string[] {
    return this.watchers.filter(({ stream }) => !stream.isOver).map(({ create }) => latin1FromBytes(create.key));
  }

  put(name: string, text = '', lease = 0n): void {
    const modRevision = ++this.revision;
    const { createRevision = modRevision, version = 0 } = this.keys.get(name) ?? {};
    const [key, value] = [latin1ToBytes(name), latin1ToBytes(text)];
    const kv = { key, value, lease, createRevision, modRevision, version: version + 1 };
    this.keys.set(name, kv);
    this.notify(0, kv);
  }

  delete(name: string): void {
    const kv = this.keys.get(name);
    if (kv !== undefined && this.keys.delete(name)) this.notify(1, { ...kv, modRevision: ++this.revision });
  }

  expire(id: bigint): undefined {
    this.leases.delete(id);
    for (const [name, { lease }] of this.keys) if (lease === id) this.delete(name);
  }

  /** Cancels all watches, as if they had fallen behind a compaction. */
  compactWatches(): void {
    for (const { stream, create } of this.watchers.splice(0))
      stream.respond({ header: this.header, watchId: create.watchId, canceled: true, compactRevision: this.revision });
  }

  private get header() {
    return { clusterId: this.clusterId, revision: this.revision };
  }

  private notify(type: number, kv: mvccpb.KeyValue): void {
    this.history.push({ type, kv });
    for (const { stream, create } of this.isNotifying ? [...this.watchers] : []) {
      if (contains(create, kv))
        stream.respond({ header: this.header, watchId: create.watchId, events: [{ type, kv }] });
    }
  }

  private serveWatch({ createRequest: create, cancelRequest: cancel }: etcdserverpb.WatchRequest, stream: Exchange) {
    const { header } = this;
    if (cancel !== undefined) {
      this.watchers = this.watchers.filter((one) => one.stream !== stream || one.create.watchId !== cancel.watchId);
      return { header, watchId: cancel.watchId, canceled: true };
    }
    if (create === undefined) return this.isNotifying ? { header, watchId: -1 } : undefined;
    const { watchId, startRevision } = create;
    this.watchers.push({ stream, create });
    stream.respond({ header, watchId, created: true });
    const events = this.history.filter(({ kv }) => kv.modRevision >= startRevision && contains(create, kv));
    return startRevision > 0 && events.length > 0 && this.isNotifying ? { header, watchId, events } : undefined;
  }

  private range(request: etcdserverpb.RangeRequest) {
    const { limit, minModRevision, maxCreateRevision, sortTarget, sortOrder } = request;
    const all = [...this.keys.values()].filter((kv) => contains(request, kv));
    const rank = (kv: mvccpb.KeyValue) =>
      sortTarget === SortTarget.CREATE ? kv.createRevision : latin1FromBytes(kv.key);
    const kvs = all
      .filter((kv) => kv.modRevision >= minModRevision && kv.createRevision <= (maxCreateRevision || Infinity))
      .sort((a, b) => (rank(a) < rank(b) ? -1 : 1) * (sortOrder === SortOrder.DESCEND ? -1 : 1));
    const more = limit > 0 && kvs.length > limit;
    return { header: this.header, kvs: more ? kvs.slice(0, limit) : kvs, more, count: all.length };
  }

  private applyPut({ key, value, lease }: etcdserverpb.PutRequest) {
    this.put(latin1FromBytes(key), latin1FromBytes(value), lease);
    return { header: this.header };
  }

  /** The model compares only numbers, and only for equality. */
  private holds(compare: etcdserverpb.Compare): boolean {
    const kv = this.keys.get(latin1FromBytes(compare.key));
    const field = (['version', 'createRevision', 'modRevision'] as const)[compare.target] ?? 'lease';
    return (BigInt(kv?.[field] ?? 0) === BigInt(compare[field] ?? 0)) === (compare.result === CompareResult.EQUAL);
  }

  private transact({ compare, success, failure }: etcdserverpb.TxnRequest) {
    const status = success.some(({ requestPut }) => requestPut) ? this.beforeWrite() : undefined;
    if (status !== undefined && status !== lost) return status;
    const succeeded = compare.every((one) => this.holds(one));
    const operations = succeeded ? success : failure;
    if (operations.some(({ requestPut: put }) => put?.lease && !this.leases.has(put.lease)))
      return statusOf('ErrGRPCLeaseNotFound');
    const responses = operations.map(({ requestPut, requestRange }) =>
      requestPut
        ? { responsePut: this.applyPut(requestPut) }
        : { responseRange: requestRange && this.range(requestRange) },
    );
    return status ?? { header: this.header, succeeded, responses };
  }
}

/** Returns a `beforeWrite` that runs the action before the next write only. */
export function onlyOnce(action: () => Status | undefined): () => Status | undefined {
  let calls = 0;
  return () => (++calls === 1 ? action() : undefined);
}
