import {
  assert,
  type BytePart,
  type ByteSource,
  copyBytes,
  JoinedSource,
  latin1FromBytes,
  type Steps,
} from '@quorate/base';
import { fieldHead } from '../mvcc/encoded.ts';
import { ItemSource, shortItemBytes } from '../mvcc/item-source.ts';
import { ResponsePin } from '../mvcc/response-pin.ts';
import type { StoreState } from '../mvcc/store-state.ts';
import { hasDamage, StoredRecord } from '../mvcc/stored-record.ts';
import { WatchFlags } from './event-batch.ts';
import type { Watcher } from './watcher.ts';

/** A step ends after this many changes, or after records of this size. */
const stepMax = { changes: 128, bytes: 256 * 1024 };
/** The field `type` of an event for a deletion. */
const deleteType = Uint8Array.of(0x08, 1);

/** The events of one response. */
export interface Fragment {
  readonly firstSub: number;
  bytes: number;
  count: number;
}

/** Reads the events of one revision for one watcher twice: for their lengths, and while they are sent. */
export class LargeRevision {
  private readonly store: StoreState;
  private readonly watcher: Watcher;
  readonly revision: number;
  private readonly hasPrevious: boolean;
  readonly pin = new ResponsePin();

  /** The revision must be readable for watchers. The caller must release {@link pin}. */
  constructor(store: StoreState, watcher: Watcher, revision: number) {
    this.store = store;
    this.watcher = watcher;
    this.revision = revision;
    this.hasPrevious =
      (watcher.flags & WatchFlags.previous) !== 0 && revision > store.pins.oldestForWatchers(store.compactRevision);
    this.hold();
  }

  private hold(): void {
    this.pin.hold(this.store.pins, this.hasPrevious ? this.revision - 1 : this.revision);
  }

  /** Divides the events like `splitBody`. It ends early if the watcher is closed. */
  *measure(fragmentBytes: number): Steps<Fragment[]> {
    const fragments: Fragment[] = [];
    const readsAll = hasDamage(this.store);
    const add = (sub: number, event: JoinedSource) => {
      while (readsAll && !event.isDone) event.read(event.length);
      const last = fragments.at(-1);
      if (last === undefined || last.bytes + event.length >= fragmentBytes)
        fragments.push({ firstSub: sub, bytes: event.length, count: 1 });
      else [last.bytes, last.count] = [last.bytes + event.length, last.count + 1];
      return true;
    };
    // The caller may be applying an entry, or serving many watchers.
    yield;
    for (let sub: number | undefined = 0; sub !== undefined && this.watcher.state.kind !== 'closed'; yield) {
      this.hold();
      sub = this.visit(sub, add);
    }
    return fragments;
  }

  /** Returns a response that consists of a head and the events of a fragment. */
  response(head: Uint8Array, fragment: Fragment): ByteSource {
    return this.pin.source([copyBytes(head), new StoredEvents(this, fragment)]);
  }

  /**
   * Visits the next events until `visit` returns false.
   * @returns the position of the next change, or undefined after the last one
   */
  visit(fromSub: number, visit: (sub: number, event: JoinedSource) => boolean): number | undefined {
    const { store, revision } = this;
    let [changes, bytes] = [0, 0];
    let nextSub: number | undefined;
    store.backend.rangeRevisions(revision, fromSub, revision + 1, (_, sub, isTombstone, record) => {
      const event = this.eventOf(sub, isTombstone, record);
      bytes += event?.length ?? record.length;
      const wantsMore = event === undefined || visit(sub, event);
      if (!wantsMore || ++changes === stepMax.changes || bytes >= stepMax.bytes) nextSub = sub + 1;
      return nextSub === undefined;
    });
    return nextSub;
  }

  /** Returns the encoded field of the event, if the watcher receives it. `response-encoder.ts` has the layout. */
  private eventOf(sub: number, isTombstone: boolean, record: Uint8Array): JoinedSource | undefined {
    const { store, watcher, revision } = this;
    const { index } = store;
    if ((watcher.flags & (isTombstone ? WatchFlags.noDelete : WatchFlags.noPut)) !== 0) return undefined;
    const { keyStart, keyEnd, create, mod } = store.fields.read(record);
    const key = latin1FromBytes(record, keyStart, keyEnd);
    if (watcher.end === '' ? key !== watcher.key : key < watcher.key || key >= watcher.end) return undefined;
    const keyValue = isTombstone
      ? store.encoder.deletion(record, keyStart, keyEnd, revision)
      : new StoredRecord(store, revision, sub, record.length);
    const parts: BytePart[] = [...(isTombstone ? [deleteType] : []), fieldHead(2, keyValue.length), keyValue];
    const id = this.hasPrevious && (isTombstone || create !== mod) ? index.find(record, keyStart, keyEnd) : 0;
    if (id !== 0 && index.findAt(id, revision - 1)) {
      const previous = new StoredRecord(store, index.foundMain, index.foundSub);
      parts.push(fieldHead(3, previous.length), previous);
    }
    const length = parts.reduce((sum, part) => sum + part.length, 0);
    return new JoinedSource([fieldHead(11, length), ...parts]);
  }
}

class StoredEvents extends ItemSource {
  private readonly revision: LargeRevision;
  private readonly fragment: Fragment;
  private sub: number | undefined;

  constructor(revision: LargeRevision, fragment: Fragment) {
    super(fragment.bytes);
    this.revision = revision;
    this.fragment = fragment;
    this.sub = fragment.firstSub;
  }

  reopen(): ByteSource {
    return new StoredEvents(this.revision, this.fragment);
  }

  protected writeItems(target: Uint8Array, end: number): number {
    assert(this.sub !== undefined, 'a revision has the events that were counted');
    let position = 0;
    this.sub = this.revision.visit(this.sub, (_, event) => {
      if (event.length > shortItemBytes || position + event.length > end) {
        this.continueWith([event]);
        return false;
      }
      while (!event.isDone) {
        const bytes = event.read(event.length);
        target.set(bytes, position);
        position += bytes.length;
      }
      return position < end;
    });
    return position;
  }
}
