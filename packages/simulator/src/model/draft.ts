import { type ErrorSymbol, etcdserverpb, mvccpb } from '@quorate/api';
import { emptyBytes, latin1FromBytes } from '@quorate/base';
import { type Keys, type ModelState, pairsIn } from './state.ts';

/** Collects the changes to a state that become one revision. */
export class Draft {
  private readonly base: ModelState;
  keys: Keys;
  readonly events: mvccpb.Event[] = [];

  constructor(base: ModelState) {
    this.base = base;
    this.keys = base.keys;
  }

  /** The current revision: the next one as soon as something has changed. */
  get revision(): number {
    return this.base.revision + (this.events.length > 0 ? 1 : 0);
  }

  get state(): ModelState {
    return this.events.length === 0 ? this.base : { ...this.base, revision: this.revision, keys: this.keys };
  }

  put(request: etcdserverpb.PutRequest): etcdserverpb.PutResponse {
    const name = latin1FromBytes(request.key);
    const previous = this.keys.get(name);
    const modRevision = this.base.revision + 1;
    const keyValue: mvccpb.KeyValue = {
      key: request.key,
      createRevision: previous?.createRevision ?? modRevision,
      modRevision,
      version: (previous?.version ?? 0) + 1,
      value: request.ignoreValue ? (previous?.value ?? emptyBytes) : request.value,
      lease: request.ignoreLease ? (previous?.lease ?? 0n) : request.lease,
    };
    this.keys = this.keys.set(name, keyValue);
    this.note(mvccpb.EventType.PUT, keyValue, name);
    return etcdserverpb.PutResponse.create({
      header: headerOf(this.revision),
      prevKv: request.prevKv ? previous : undefined,
    });
  }

  deleteRange(request: etcdserverpb.DeleteRangeRequest): etcdserverpb.DeleteRangeResponse {
    const deleted = pairsIn(this.keys, request);
    this.delete(deleted);
    return etcdserverpb.DeleteRangeResponse.create({
      header: headerOf(this.revision),
      deleted: deleted.length,
      prevKvs: request.prevKv ? deleted : [],
    });
  }

  delete(deleted: readonly mvccpb.KeyValue[]): void {
    for (const { key } of deleted) {
      const name = latin1FromBytes(key);
      this.keys = this.keys.delete(name);
      const tombstone = mvccpb.KeyValue.create({ key, modRevision: this.base.revision + 1 });
      this.note(mvccpb.EventType.DELETE, tombstone, name);
    }
  }

  /** The previous value of an event is that of the revision before, whatever else a transaction did to the key. */
  private note(type: mvccpb.EventType, kv: mvccpb.KeyValue, name: string): void {
    const isNew = type === mvccpb.EventType.PUT && kv.createRevision === kv.modRevision;
    this.events.push({ type, kv, prevKv: isNew ? undefined : this.base.keys.get(name) });
  }
}

/** Returns the error of a put that is impossible in this state. */
export function refusePut(state: ModelState, request: etcdserverpb.PutRequest): ErrorSymbol | undefined {
  if (request.lease !== 0n && !state.leases.has(String(request.lease))) return 'ErrGRPCLeaseNotFound';
  const needsKey = request.ignoreValue || request.ignoreLease;
  return needsKey && !state.keys.has(latin1FromBytes(request.key)) ? 'ErrGRPCKeyNotFound' : undefined;
}

/** Returns a header with the revision, the only field that the model knows. */
export function headerOf(revision: number): etcdserverpb.ResponseHeader {
  return etcdserverpb.ResponseHeader.create({ revision });
}
