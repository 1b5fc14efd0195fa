import { type etcdserverpb, type mvccpb, services } from '@quorate/api';
import { latin1FromBytes, latin1ToBytes } from '@quorate/base';
import type { CallOptions } from '../connection/call-types.ts';
import type { Caller } from '../connection/caller.ts';
import { CompactedError } from '../errors.ts';
import { bytes } from '../keys/codecs.ts';
import { KeyValueReader } from '../keys/key-value.ts';
import { rootNamespace } from '../keys/namespace.ts';
import { revisionOf } from '../keys/operations.ts';
import { RangeQuery, setReadOptions } from '../keys/range-query.ts';
import { isFutureRevision } from '../watch/seen-history.ts';
import { contains, type Interval, type KeyId, selectorOf } from './interval.ts';

const { Range } = services.KV.methods;

const rootReader = new KeyValueReader(rootNamespace, bytes);
/** Keys without values are small, so most counts need one request. */
const pageKeysWithoutValues = 5_000;

/** The reads of one attempt. All of them see the revision of the first response. */
export class ReadSet {
  private readonly caller: Caller;
  private readonly entries = new Map<KeyId, mvccpb.KeyValue | undefined>();
  /** The ranges that were read. None of them lies within an earlier range. */
  readonly intervals: Interval[] = [];
  /** The keys that were read or found in a range, with the revisions of their last changes. A missing key has 0. */
  readonly modRevisions = new Map<KeyId, number>();
  /** The revision is 0 until the first response. */
  revision = 0;
  /** The error of a read whose revision was gone, after a compaction or a restore. */
  revisionError: unknown;

  constructor(caller: Caller) {
    this.caller = caller;
  }

  isInRange(id: KeyId): boolean {
    return this.intervals.some((interval) => contains(interval, id));
  }

  async read(id: KeyId, options: CallOptions): Promise<mvccpb.KeyValue | undefined> {
    if (this.entries.has(id)) return this.entries.get(id);
    const entry = await (this.revision === 0 ? this.readFirst(id, options) : this.readPinned(id, options));
    this.entries.set(id, entry);
    this.modRevisions.set(id, entry?.modRevision ?? 0);
    return entry;
  }

  async readRange(interval: Interval, keysOnly: boolean, options: CallOptions): Promise<Map<KeyId, mvccpb.KeyValue>> {
    const found = await this.atRevision((serializable) => this.list(interval, keysOnly, serializable, options));
    if (!this.intervals.some(({ from, to }) => from <= interval.from && interval.to <= to))
      this.intervals.push(interval);
    for (const [id, entry] of found) {
      this.modRevisions.set(id, entry.modRevision);
      if (!keysOnly) this.entries.set(id, entry);
    }
    return found;
  }

  private async list(
    interval: Interval,
    keysOnly: boolean,
    serializable: boolean,
    options: CallOptions,
  ): Promise<Map<KeyId, mvccpb.KeyValue>> {
    const { revision } = this;
    const pageSize = keysOnly ? pageKeysWithoutValues : undefined;
    const settings = { ...options, keysOnly, pageSize, revision, serializable: serializable && revision > 0 };
    const query = new RangeQuery(this.caller, rootReader, selectorOf(interval), settings);
    const found = new Map<KeyId, mvccpb.KeyValue>();
    for await (const { kvs } of query.responses()) {
      this.revision ||= query.revision;
      // A concurrent first read has chosen another revision.
      if (query.revision !== this.revision) return await this.list(interval, keysOnly, serializable, options);
      for (const entry of kvs) found.set(latin1FromBytes(entry.key), entry);
    }
    return found;
  }

  /** Concurrent first reads do not wait for each other. Most responses are also true for the revision of the first. */
  private async readFirst(id: KeyId, options: CallOptions): Promise<mvccpb.KeyValue | undefined> {
    const response = await this.request(id, false, options);
    const [entry] = response.kvs;
    const seen = revisionOf(response);
    this.revision ||= seen;
    const isValid = (entry?.modRevision ?? seen) <= this.revision && this.revision <= seen;
    return isValid ? entry : await this.readPinned(id, options);
  }

  private async readPinned(id: KeyId, options: CallOptions): Promise<mvccpb.KeyValue | undefined> {
    return (await this.atRevision((serializable) => this.request(id, serializable, options))).kvs[0];
  }

  /** A revision is the same on all members, so only a member that lacks the revision must ask the leader. */
  private async atRevision<Result>(read: (serializable: boolean) => Promise<Result>): Promise<Result> {
    try {
      return await read(true).catch((error: unknown) => {
        if (!isFutureRevision(error)) throw error;
        return read(false);
      });
    } catch (error) {
      if (error instanceof CompactedError || isFutureRevision(error)) this.revisionError = error;
      throw error;
    }
  }

  private request(id: KeyId, serializable: boolean, options: CallOptions): Promise<etcdserverpb.RangeResponse> {
    const request = Range.request.create();
    request.key = latin1ToBytes(id);
    const policy = setReadOptions(request, { revision: this.revision, serializable });
    return this.caller.call(Range, request, policy, options);
  }
}
