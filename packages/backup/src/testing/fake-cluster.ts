import { etcdserverpb, GrpcStatus, leasepb, type Method, mvccpb, usersDigestStatus } from '@quorate/api';
import { type Clock, concatBytes, copyBytes, crc32c, latin1FromBytes, latin1ToBytes, MemoryDisk } from '@quorate/base';
import { sha256 } from '@quorate/base/node';
import { double } from '@quorate/base/testing';
import { Database } from '@quorate/bbolt';
import { CompactedError, EtcdError } from '@quorate/client';
import { leaseKey } from '@quorate/state-machine';
import { BucketId, bucketNameBytes, encodeRevisionKey, MetaKey } from '@quorate/storage';
import type { JobClient } from '../job/contract.ts';

type Options = { readonly signal: AbortSignal };
type Request = { readonly revision?: number; readonly id?: bigint };

const revisionOf = ({ kv }: mvccpb.Event): number => kv?.modRevision ?? 0;
const keyOf = ({ kv }: mvccpb.Event): string => latin1FromBytes((kv as mvccpb.KeyValue).key);
const isDelete = ({ type }: mvccpb.Event): boolean => type === mvccpb.EventType.DELETE;

/** Responds to the calls of a backup job at once. A test changes its fields to cause faults. */
export class FakeCluster {
  clusterId = 0xaan;
  memberId = 1n;
  instance = 'one';
  version = '3.7.0';
  raftTerm = 2;
  raftIndex = 10;
  compactRevision = 0;
  /** The texts of the alarms. */
  errors: string[] = [];
  endpoint: 'member' | 'proxy' | 'namespace' = 'member';
  /** Changes the hashes, as damaged data does. */
  hashError = 0;
  /** The watches send no events. */
  isSilent = false;
  events: mvccpb.Event[] = [];
  readonly users: string[] = [];
  /** Further pairs of the snapshots. */
  pairs: readonly (readonly [bucket: BucketId, key: string, value: string])[] = [];
  /** The TTL of each lease. */
  readonly leases = new Map<bigint, number>();
  /** The names of all calls. */
  readonly calls: string[] = [];
  /** Runs before each call. It may throw, wait, or return the response. */
  onCall: (name: string, request: Request, signal: AbortSignal) => unknown = () => undefined;
  private readonly clock: Clock;
  private readonly listeners = new Set<() => void>();
  private connection = 0;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  get revision(): number {
    return this.events.at(-1)?.kv?.modRevision ?? 1;
  }

  get client(): JobClient {
    const begin = async (name: string, request: Request, { signal }: Options) => {
      signal.throwIfAborted();
      this.calls.push(name);
      return this.onCall(name, request, signal);
    };
    const call = async (method: Method<object, object>, request: Request, options: Options) => {
      const response = (await begin(method.name, request, options)) ?? this.respond(method.name, request);
      return method === usersDigestStatus ? { ...response, digest: this.users.join() } : response;
    };
    const [snapshot, watch] = [this.snapshot.bind(this), this.watch.bind(this)];
    async function* stream(method: Method<object, object>, request: etcdserverpb.WatchRequest, options: Options) {
      const given = await begin(method.name, {}, options);
      if (method.name === 'Snapshot') yield given ?? { blob: await snapshot(), remainingBytes: 0 };
      else
        for await (const response of watch(request.createRequest?.startRevision ?? 0, options.signal))
          yield method.response.decode(copyBytes(etcdserverpb.WatchResponse.encode(response)));
    }
    return double<JobClient>({ call, stream, avoidEndpoint: () => this.calls.push('avoidEndpoint') });
  }

  /** Makes one revision. Each change is `key=value`, `key=value/lease`, or the name of a key to delete. */
  write(...changes: string[]): void {
    const modRevision = this.revision + 1;
    for (const change of changes) {
      const [name = '', value, lease = '0'] = change.split(/[=/]/);
      const [key, old] = [latin1ToBytes(name), this.events.findLast((event) => keyOf(event) === name)?.kv];
      const put = { createRevision: old?.createRevision || modRevision, version: (old?.version ?? 0) + 1 };
      const fields = value === undefined ? {} : { ...put, value: latin1ToBytes(value), lease: BigInt(lease) };
      const type = value === undefined ? mvccpb.EventType.DELETE : mvccpb.EventType.PUT;
      this.events.push(mvccpb.Event.create({ type, kv: mvccpb.KeyValue.create({ key, modRevision, ...fields }) }));
    }
    this.raftIndex++;
    for (const listener of this.listeners) listener();
  }

  addUser(name: string): void {
    this.users.push(name);
    this.raftIndex++;
  }

  /** Ends the watches. */
  disconnect(): void {
    this.connection++;
    for (const listener of this.listeners) listener();
  }

  /** Forgets the revisions after this one. */
  rollBack(revision: number): void {
    this.events = this.events.filter((event) => revisionOf(event) <= revision);
    this.disconnect();
  }

  count(name: string): number {
    return this.calls.filter((call) => call === name).length;
  }

  private get header() {
    const { clusterId, memberId, revision, raftTerm } = this;
    return etcdserverpb.ResponseHeader.create({ clusterId, memberId, revision, raftTerm });
  }

  private respond(name: string, { revision = 0, id = 0n }: Request): object {
    const { header, compactRevision, raftIndex, errors, version, instance } = this;
    if (revision > 0 && revision < compactRevision) throw new CompactedError('required revision has been compacted');
    if (name === 'Txn' && this.endpoint !== 'namespace')
      throw new EtcdError('etcdserver: key is not provided', { code: GrpcStatus.InvalidArgument });
    if (name === 'MemberList') return { members: [{ id: 1n }, { id: this.endpoint === 'proxy' ? 0n : 2n }] };
    if (name === 'Status') return { raftIndex, raftAppliedIndex: raftIndex, errors, version, instance };
    if (name === 'AuthStatus') return { enabled: false, authRevision: 1 + this.users.length };
    if (name === 'LeaseTimeToLive') return { grantedTtl: this.leases.get(id) ?? 0 };
    if (name !== 'HashKV') return { header };
    const parts = [latin1ToBytes('key'), ...this.records(revision || this.revision).flat()];
    const hash = (crc32c(0, concatBytes(parts)) + this.hashError) >>> 0;
    return { header, hashRevision: revision, compactRevision: compactRevision || -1, hash };
  }

  /** Returns the pairs of bucket `key` up to a revision. Compacted pairs count only if they are current at `keptAt`. */
  private records(lastRevision: number, keptAt = lastRevision): (readonly [Uint8Array, Uint8Array])[] {
    const old = this.events.filter((event) => revisionOf(event) <= keptAt);
    const current = new Map(old.map((event) => [keyOf(event), event]));
    let sub = 0;
    return this.events.flatMap((event, i, all) => {
      const [main, kv] = [revisionOf(event), event.kv as mvccpb.KeyValue];
      sub = all[i - 1]?.kv?.modRevision === main ? sub + 1 : 0;
      const isKept = main > this.compactRevision || (current.get(keyOf(event)) === event && !isDelete(event));
      const value = mvccpb.KeyValue.encode(isDelete(event) ? mvccpb.KeyValue.create({ key: kv.key }) : kv);
      return isKept && main <= lastRevision ? [[encodeRevisionKey(main, sub, isDelete(event)), copyBytes(value)]] : [];
    });
  }

  private async snapshot(): Promise<Uint8Array> {
    const disk = new MemoryDisk();
    const database = await Database.open({ disk, clock: this.clock }, '/db', { pageSize: 1024 });
    const transaction = database.beginWrite();
    const bucket = (id: BucketId) => transaction.createBucketIfMissing(bucketNameBytes[id] as Uint8Array);
    for (const [key, value] of this.records(Infinity, this.compactRevision)) bucket(BucketId.key).put(key, value);
    for (const name of this.users) bucket(BucketId.authUsers).put(latin1ToBytes(name), Uint8Array.of(0));
    for (const [id, key, value] of this.pairs) bucket(id).put(latin1ToBytes(key), latin1ToBytes(value));
    for (const [id, ttl] of this.leases)
      bucket(BucketId.lease).put(leaseKey(id), copyBytes(leasepb.Lease.encode(leasepb.Lease.create({ id, ttl }))));
    for (const text of this.errors) bucket(BucketId.alarm).put(latin1ToBytes(text), Uint8Array.of(0));
    const compacted = encodeRevisionKey(this.compactRevision, 0, false);
    if (this.compactRevision > 0) bucket(BucketId.meta).put(latin1ToBytes(MetaKey.finishedCompactRevision), compacted);
    await transaction.commit();
    await database.close();
    const [bytes, digest] = [await disk.readFile('/db'), sha256()];
    digest.update(bytes);
    return concatBytes([bytes, digest.finish()]);
  }

  private async *watch(start: number, signal: AbortSignal): AsyncGenerator<etcdserverpb.WatchResponse> {
    const { connection } = this;
    const response = (fields: Partial<etcdserverpb.WatchResponse>) =>
      etcdserverpb.WatchResponse.create({ header: this.header, ...fields });
    let wake = () => {};
    const listener = () => wake();
    this.listeners.add(listener);
    signal.addEventListener('abort', listener);
    try {
      yield response({ created: true });
      for (let next = start; ;) {
        signal.throwIfAborted();
        if (this.connection !== connection) throw new Error('the connection is lost');
        if (next < this.compactRevision) yield response({ canceled: true, compactRevision: this.compactRevision });
        const events = this.isSilent ? [] : this.events.filter((event) => revisionOf(event) >= next);
        if (events.length > 0) {
          next = this.revision + 1;
          yield response({ events });
        } else {
          await new Promise<void>((resolve) => {
            wake = resolve;
          });
        }
      }
    } finally {
      this.listeners.delete(listener);
    }
  }
}
