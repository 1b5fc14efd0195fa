import { type etcdserverpb, type KeyRange, services } from '@quorate/api';
import { concatBytes } from '@quorate/base';
import type { Cancellation } from '@quorate/transport';
import { encodeRequest } from '../arguments.ts';
import { withCallerStack } from '../caller-stack.ts';
import type { CallOptions, CallPolicy } from '../connection/call-types.ts';
import { type Caller, callPolicies } from '../connection/caller.ts';
import { CompactedError, EtcdError } from '../errors.ts';
import { interruptible, untilEnd } from '../interruptible.ts';
import type { KeySelector } from '../key-selector.ts';
import type { KeyValue, KeyValueReader } from './key-value.ts';
import { decodeRangeResponse } from './key-value-spans.ts';
import { isDescending, type RangeFilters, rangeRequest, revisionOf } from './operations.ts';

const { Range } = services.KV.methods;

/** The options of all reads. */
export interface ReadOptions extends CallOptions {
  /** Reads the keys as they were at this revision. */
  readonly revision?: number | undefined;
  /** The member responds from its own data without asking the leader. This is faster, but may miss completed writes. */
  readonly serializable?: boolean | undefined;
}

/** The options of `range`. */
export interface RangeOptions extends ReadOptions, RangeFilters {
  /**
   * The maximum number of keys that one request reads. By default the client chooses the number from the size of the
   * values.
   */
  readonly pageSize?: number | undefined;
}

/** Sets the options in a request. @returns how the client treats it */
export function setReadOptions(request: etcdserverpb.RangeRequest, options: ReadOptions): CallPolicy {
  request.revision = options.revision ?? 0;
  request.serializable = options.serializable === true;
  return request.serializable ? callPolicies.localRead : callPolicies.read;
}

/** The first page has this number of keys. The size of its values determines that of the next ones. */
const firstPageKeys = 10;
/** A few small values say little about the later ones, so a page has at most this multiple of the keys before. */
const pageGrowthMax = 16;
/** `toArray` reads a range up to this number of times if compactions interrupt it. */
const readsMax = 3;
const pageKeysMax = 10_000;
const pageBytes = 1024 * 1024;
const zeroByte = Uint8Array.of(0);

/**
 * The keys of a range, as they were at one revision. Iterate over the query to read one page at a time, or call
 * `toArray`.
 */
export class RangeQuery<Value> implements AsyncIterable<KeyValue<Value>> {
  private readonly caller: Caller;
  private readonly reader: KeyValueReader<Value>;
  private readonly selector: KeySelector;
  private readonly options: RangeOptions;
  private readRevision: number;

  constructor(caller: Caller, reader: KeyValueReader<Value>, selector: KeySelector, options: RangeOptions) {
    this.caller = caller;
    this.reader = reader;
    this.selector = selector;
    this.options = options;
    this.readRevision = options.revision ?? 0;
  }

  /**
   * The revision at which the keys are read. The revision is known after the first key is read. A watch that starts at
   * the next revision misses no change.
   */
  get revision(): number {
    return this.readRevision;
  }

  /** Reads all keys. */
  async toArray(): Promise<KeyValue<Value>[]> {
    const isPinned = this.readRevision > 0;
    for (let reads = 1; ; reads++) {
      try {
        const entries: KeyValue<Value>[] = [];
        for await (const page of this.readPages()) for (const entry of page) entries.push(entry);
        return entries;
      } catch (error) {
        if (isPinned || reads === readsMax || !(error instanceof CompactedError)) throw withCallerStack(error);
        this.readRevision = 0;
      }
    }
  }

  [Symbol.asyncIterator](): AsyncIterator<KeyValue<Value>> {
    return interruptible((ending) => this.readEntries(ending));
  }

  private async *readEntries(ending: Cancellation): AsyncGenerator<KeyValue<Value>, void, undefined> {
    const { signal } = this.options;
    for await (const page of this.readPages(ending)) {
      for (const entry of page) {
        if (signal?.aborted) throw signal.reason;
        yield entry;
      }
    }
  }

  /** Reads the keys in pages. Each page contains the keys of one response. */
  pages(): AsyncGenerator<readonly KeyValue<Value>[], void, undefined> {
    return interruptible((ending) => this.readPages(ending));
  }

  private async *readPages(ending?: Cancellation): AsyncGenerator<readonly KeyValue<Value>[], void, undefined> {
    try {
      for await (const { kvs } of this.responses(ending)) yield kvs.map((kv) => this.reader.read(kv));
    } catch (error) {
      throw withCallerStack(error);
    }
  }

  /** @internal */
  async *responses(ending?: Cancellation): AsyncGenerator<etcdserverpb.RangeResponse, void, undefined> {
    const { selector, options, reader, caller } = this;
    const request = rangeRequest(reader.namespace, selector, options);
    const policy = setReadOptions(request, options);
    request.revision = this.readRevision;
    const isPaged = request.rangeEnd.length > 0 && isSortedByKey(options) && !hasRevisionFilter(options);
    let remaining = request.limit > 0 ? Number(request.limit) : Number.POSITIVE_INFINITY;
    let pageKeys = options.pageSize ?? firstPageKeys;
    for (;;) {
      if (isPaged) request.limit = Math.min(remaining, pageKeys);
      const sent = caller.send(Range.path, encodeRequest(Range, request), policy, options);
      let bytes: Uint8Array | undefined;
      try {
        bytes = await (ending === undefined ? sent : untilEnd(sent, ending));
      } catch (error) {
        const isTooLarge = error instanceof EtcdError && error.symbol === 'ResponseTooLarge';
        if (!isTooLarge || !isPaged || request.limit <= 1) throw error;
        pageKeys = Math.ceil(request.limit / pageGrowthMax);
        continue;
      }
      if (bytes === undefined) return;
      const response = decodeRangeResponse(bytes);
      const { kvs, more } = response;
      if (this.readRevision === 0) this.readRevision = revisionOf(response);
      yield response;
      const last = kvs.at(-1);
      remaining -= kvs.length;
      if (!isPaged || !more || last === undefined || remaining <= 0) return;
      const next: KeyRange = { key: concatBytes([last.key, zeroByte]), rangeEnd: request.rangeEnd };
      Object.assign(request, next);
      request.revision = this.readRevision;
      pageKeys = options.pageSize ?? nextPageKeys(kvs.length, bytes.length);
    }
  }
}

function nextPageKeys(keys: number, bytes: number): number {
  return Math.max(1, Math.min(pageKeysMax, keys * pageGrowthMax, Math.floor((keys * pageBytes) / bytes)));
}

/** The next page begins after the last key, so the keys must be in this order. */
function isSortedByKey({ sortBy, order }: RangeOptions): boolean {
  return (sortBy === undefined || sortBy === 'key') && !isDescending({ order });
}

/** With these filters a server reads the whole range for each page. */
function hasRevisionFilter(options: RangeOptions): boolean {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = options;
  return Boolean(minModRevision || maxModRevision || minCreateRevision || maxCreateRevision);
}
