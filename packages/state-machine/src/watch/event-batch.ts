import type { WatchId } from '@quorate/api';
import { emptyBytes } from '@quorate/base';
import { EventType, type History, type StoreEvent } from '../mvcc/contract.ts';
import { encodeEventPrefix, encodeEvents, type ResponseEncoder } from './response-encoder.ts';
import { ResponseScratch } from './response-scratch.ts';
import type { SendTimes } from './send-times.ts';

/** These bits describe which events a watcher receives, and whether with the previous key-value. */
export const WatchFlags = { previous: 1, noPut: 2, noDelete: 4 } as const;
const flagCombinations = 8;
const filterFlags = WatchFlags.noPut | WatchFlags.noDelete;

/** A body up to this size is copied after each head. A larger body is shared between responses. */
const copiedBodyBytesMax = 1024;

/**
 * A larger key-value is sent from the memory of the store. A smaller one is copied, because a view of it would keep a
 * whole page in memory.
 */
const sharedBytesMin = 8 * 1024;

/** Returns whether a watcher with these flags receives the event. */
export function passesFilters(flags: number, event: StoreEvent): boolean {
  return (flags & (event.type === EventType.delete ? WatchFlags.noDelete : WatchFlags.noPut)) === 0;
}

/**
 * Encodes the events of one response for many watchers. It encodes them at most once per combination of flags.
 *
 * It also reuses the last response while the flags and the watch id are the same. That is common, because most streams
 * have a single watcher with id 0.
 */
export class EventBatch {
  private readonly encoder: ResponseEncoder;
  private readonly times: SendTimes;
  private readonly scratch = new ResponseScratch();
  private usesScratch = false;
  private history: History | undefined = undefined;
  private events: readonly StoreEvent[] = [];
  /** Holds the revision of each event. It is undefined when all events have `headerRevision`. */
  private revisions: readonly number[] | undefined = undefined;
  private previous: readonly (Uint8Array | undefined)[] | undefined = undefined;
  private headerRevision = 0;
  /** Holds the bytes between head and body. They are empty unless the body is a key-value of the store. */
  private readonly prefixes: Uint8Array[] = new Array(flagCombinations).fill(emptyBytes);
  private readonly bodies: (Uint8Array | undefined)[] = new Array(flagCombinations).fill(undefined);
  private readonly counts: number[] = new Array(flagCombinations).fill(0);

  private responseId: WatchId = 0;
  private responseFlags = -1;
  private responseHead: Uint8Array = emptyBytes;
  private responseTail: Uint8Array = emptyBytes;

  constructor(encoder: ResponseEncoder, times: SendTimes) {
    this.encoder = encoder;
    this.times = times;
  }

  /**
   * Starts a new batch. `revisions` is necessary when the revisions of the events differ from `headerRevision`.
   * `previous` has the previous key-values if the caller has read them already.
   */
  begin(
    history: History,
    events: readonly StoreEvent[],
    revisions: readonly number[] | undefined,
    headerRevision: number,
    previous?: readonly (Uint8Array | undefined)[],
  ): void {
    this.times.begin();
    this.usesScratch = false;
    this.history = history;
    this.events = events;
    this.revisions = revisions;
    this.previous = previous;
    this.headerRevision = headerRevision;
    for (let i = 0; i < flagCombinations; i++) this.bodies[i] = undefined;
    this.responseFlags = -1;
  }

  /** Lets this batch use a reused buffer. It must have one event and one watcher, whose output sends copies. */
  useScratch(): void {
    this.usesScratch = true;
  }

  /** Starts a new batch with the events of one revision that are already encoded for watchers with these flags. */
  beginEncoded(flags: number, body: Uint8Array, count: number, revision: number): void {
    this.times.begin();
    this.headerRevision = revision;
    this.responseFlags = -1;
    this.prefixes[flags] = emptyBytes;
    this.bodies[flags] = body;
    this.counts[flags] = count;
  }

  /** The revision of the events, if all have the same one. */
  get onlyRevision(): number | undefined {
    const { revisions = [this.headerRevision] } = this;
    return revisions[0] === revisions.at(-1) ? revisions[0] : undefined;
  }

  /** Releases the events. */
  end(): void {
    this.times.end();
    this.events = [];
    this.revisions = undefined;
    this.previous = undefined;
    this.responseHead = emptyBytes;
    this.responseTail = emptyBytes;
    for (let i = 0; i < flagCombinations; i++) this.bodies[i] = undefined;
  }

  /**
   * Returns the encoded events for these flags, or an empty array when there are none. For a single large event it
   * returns only the key-value.
   */
  body(flags: number): Uint8Array {
    return this.bodies[flags] ?? this.makeBody(flags);
  }

  /** Returns the number of events in {@link body}. */
  eventCount(flags: number): number {
    return this.counts[flags] as number;
  }

  /** Encodes the response that {@link head} and {@link tail} return. */
  prepare(flags: number, watchId: WatchId): void {
    if (flags === this.responseFlags && watchId === this.responseId) return;
    const body = this.body(flags);
    const copied = body.length <= copiedBodyBytesMax;
    const afterHead = copied ? body : (this.prefixes[flags] as Uint8Array);
    this.responseHead = this.encoder.eventResponse(this.headerRevision, watchId, false, afterHead);
    this.responseTail = copied ? emptyBytes : body;
    this.responseFlags = flags;
    this.responseId = watchId;
  }

  get head(): Uint8Array {
    return this.responseHead;
  }

  get tail(): Uint8Array {
    return this.responseTail;
  }

  /** Returns the prepared response if it is in the reused buffer, so that only a copy may be sent. */
  transientResponse(): Uint8Array | undefined {
    return this.scratch.join(this.responseHead, this.responseTail);
  }

  /** Encodes the head of one fragment. */
  fragmentHead(watchId: WatchId, isLast: boolean): Uint8Array {
    return this.encoder.eventResponse(this.headerRevision, watchId, !isLast, emptyBytes);
  }

  private makeBody(flags: number): Uint8Array {
    let { events, revisions, previous } = this;
    if ((flags & filterFlags) !== 0) {
      const all = events;
      const isSent = (_: unknown, i: number) => passesFilters(flags, all[i] as StoreEvent);
      revisions = revisions?.filter(isSent);
      previous = previous?.filter(isSent);
      events = all.filter(isSent);
    }
    this.counts[flags] = events.length;
    const body = this.encode(flags, events, revisions, previous);
    this.bodies[flags] = body;
    return body;
  }

  private encode(
    flags: number,
    events: readonly StoreEvent[],
    revisions: readonly number[] | undefined,
    previous: readonly (Uint8Array | undefined)[] | undefined,
  ): Uint8Array {
    this.prefixes[flags] = emptyBytes;
    if (events.length === 0) return emptyBytes;
    const [event] = events as [StoreEvent];
    const hasPrevious = (flags & WatchFlags.previous) !== 0;
    // A large value is in memory only once, no matter how many watchers receive it.
    if (events.length === 1 && event.keyValue.length > sharedBytesMin && (!hasPrevious || event.isCreate)) {
      this.prefixes[flags] = encodeEventPrefix(event, this.encoder);
      return event.keyValue;
    }
    const before = hasPrevious ? (previous ?? this.readPrevious(events, revisions)) : undefined;
    return encodeEvents(events, before, this.usesScratch ? this.scratch : this.encoder);
  }

  /** Reads the previous key-values when the events are sent, as etcd does. */
  private readPrevious(
    events: readonly StoreEvent[],
    revisions: readonly number[] | undefined,
  ): (Uint8Array | undefined)[] {
    const previous = new Array<Uint8Array | undefined>(events.length);
    for (let i = 0; i < events.length; i++) {
      const { isCreate, key } = events[i] as StoreEvent;
      const revision = (revisions?.[i] ?? this.headerRevision) - 1;
      previous[i] = isCreate ? undefined : this.history?.keyValueAt(key, revision, i === events.length - 1);
    }
    return previous;
  }
}
