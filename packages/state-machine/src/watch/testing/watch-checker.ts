import { collectBytes, emptyBytes, finishSteps, nextBelow, SeededRandom } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { EventType, type StoreEvent } from '../../mvcc/contract.ts';
import { makeHeaderWriter } from '../response-header.ts';
import { WatchHub } from '../watch-hub.ts';
import { noWatchId, type WatchStream } from '../watch-stream.ts';
import { CombinedStore } from './combined-store.ts';
import { type NaiveOperation, NaiveStore } from './naive-store.ts';
import { type DecodedResponse, modRevisionOf, nameOf, TestOutput } from './watch-response.ts';

const fragmentBytes = 120;

interface CheckedWatcher {
  readonly id: number;
  readonly key: string;
  readonly end: string;
  readonly fromRevision: number;
  readonly startRevision: number;
  readonly filters: readonly number[];
  readonly prevKv: boolean;
  readonly fragment: boolean;
  isCreated: boolean;
  cancelRequested: boolean;
  isOver: boolean;
  isInFragments: boolean;
  /** Lists the received events as `key@revision`, with `-` before a delete, in order. */
  readonly received: string[];
  lastRevision: number;
}

interface CheckedStream {
  readonly stream: WatchStream;
  readonly output: TestOutput;
  readonly watchers: Map<number, CheckedWatcher>;
}

function check(condition: boolean, what: string): asserts condition {
  if (!condition) throw new Error(what);
}

/** Does random operations on a hub and checks everything that the clients receive against a naive store. */
export class WatchChecker {
  private readonly random: SeededRandom;
  private readonly clock = new ManualClock();
  private store: NaiveStore;
  private readonly isReal: boolean;
  private readonly lacksMemory: boolean;
  private readonly hub: WatchHub;
  private readonly streams: CheckedStream[] = [];
  readonly counts = { events: 0, progress: 0, compacted: 0, fragments: 0, batches: 0 };
  /** Counts the responses that were read from the store while they were sent. */
  largeCount = 0;

  /**
   * @param isReal uses the real store. Otherwise the hub reads the naive store, and the test also includes snapshots.
   * @param lacksMemory the memory for an encoded revision has room for only a few events
   */
  constructor(seed: number, isReal: boolean, lacksMemory = false) {
    this.lacksMemory = lacksMemory;
    this.random = new SeededRandom(seed);
    this.isReal = isReal;
    this.store = isReal ? new CombinedStore(this.clock, this.random) : new NaiveStore();
    this.clock.stepMs = this.below(2) === 0 ? 0 : 0.7;
    this.hub = new WatchHub(
      {
        history: this.store.history,
        clock: this.clock,
        random: this.random,
        writeHeader: makeHeaderWriter(0xc437_c30f_b21f_c940n, 7n, () => 2),
      },
      {
        fragmentBytes,
        revisionsPerBatchMax: 1 + this.below(8),
        batchBytesMax: 600,
        progressIntervalMs: 1000,
        changesPerSliceMax: 2 + this.below(30),
        changesPerStepMax: 1 + (seed % 5),
        nearRevisions: this.below(20),
        heldBytesMax: (seed % 2) * 16_000,
        revisionBytesMax: lacksMemory ? 100 : Number.POSITIVE_INFINITY,
      },
    );
    this.store.setObserver(this.hub);
    for (let i = 0; i < 4; i++) this.openStream();
  }

  async run(steps: number): Promise<void> {
    for (let i = 0; i < steps; i++) {
      this.step();
      if (this.isReal) await this.letCompactionRun();
    }
    for (const stream of this.streams) stream.output.capacity = Number.POSITIVE_INFINITY;
    for (let i = 0; i < 3; i++) {
      for (const stream of this.streams) this.read(stream, Number.POSITIVE_INFINITY);
      if (this.lacksMemory) await this.clock.advanceAsync(200);
      else this.clock.advance(200);
    }
    check(this.isReal || !this.clock.hasDeferred, 'the catch-up comes to rest');
    for (const stream of this.streams) this.checkComplete(stream);
    this.hub.close();
    const { hasWatchers, watcherBytes, heldBudget } = this.hub;
    check(!hasWatchers && watcherBytes === 0 && heldBudget.bytes === 0, 'a closed hub holds nothing');
  }

  /** The real store compacts in batches, with promises and pauses between them. */
  private async letCompactionRun(): Promise<void> {
    for (let i = 0; i < 4; i++) await Promise.resolve();
    if (this.below(3) === 0) this.clock.advance(10);
  }

  private below(bound: number): number {
    return nextBelow(this.random, bound);
  }

  private openStream(): void {
    const output = new TestOutput(this.below(3) === 0 ? 1 + this.below(4) : Number.POSITIVE_INFINITY);
    if (this.lacksMemory) {
      output.long = {
        lacksMemory: () => false,
        send: async (response) => {
          this.largeCount++;
          output.send(finishSteps(collectBytes(response)), emptyBytes);
          return true;
        },
        fail: (error) => check(false, `a stream has failed: ${error}`),
      };
    }
    const stream = this.hub.openStream(output);
    this.streams.push({ stream, output, watchers: new Map() });
  }

  private step(): void {
    const stream = this.streams[this.below(this.streams.length)] as CheckedStream;
    const choice = this.below(100);
    if (choice < 40) this.write();
    else if (choice < 60) this.clock.turn();
    else if (choice < 72) this.read(stream, 1 + this.below(6));
    else if (choice < 82) this.create(stream);
    else if (choice < 86) this.cancel(stream);
    else if (choice < 91) stream.stream.requestProgress();
    else if (choice < 94) this.clock.advance(300);
    else if (choice < 97) this.compact();
    else if (choice < 98) this.restore();
    else this.reopen(stream);
  }

  private key(): string {
    return (
      String.fromCharCode(97 + this.below(4)) + (this.below(2) === 0 ? '' : String.fromCharCode(97 + this.below(3)))
    );
  }

  private write(): void {
    const keys = new Set<string>();
    const count = this.below(3) === 0 ? 1 + this.below(5) : 1;
    while (keys.size < count) keys.add(this.key());
    const operations: NaiveOperation[] = [...keys].map((key) =>
      this.below(4) === 0 ? { delete: key } : { put: key, value: 'x'.repeat(this.below(40)) },
    );
    if (this.lacksMemory && this.store instanceof CombinedStore) this.store.isSuspending = count > 1;
    this.store.write(operations);
  }

  private compact(): void {
    const { compactRevision, currentRevision } = this.store;
    const low = Math.max(compactRevision, 0);
    if (low >= currentRevision) return;
    this.store.compact(low + 1 + this.below(currentRevision - low));
    if (this.isReal || this.below(2) === 0) return;
    const wait = { clock: this.clock, idleMsMax: 20_000, urgency: () => 'caller' as const, isStopped: () => false };
    void this.store.pins.waitBelow(this.store.compactRevision, wait);
  }

  /** Replaces the store with the snapshot of a leader that is some writes ahead. */
  private restore(): void {
    if (this.isReal) return;
    this.store = this.store.copy();
    for (let i = this.below(20); i > 0; i--) this.write();
    if (this.below(2) === 0) this.compact();
    this.store.setObserver(this.hub);
    this.hub.restore(this.store);
  }

  private reopen(old: CheckedStream): void {
    old.stream.close();
    this.streams.splice(this.streams.indexOf(old), 1);
    this.openStream();
  }

  private create(checked: CheckedStream): void {
    const current = this.store.currentRevision;
    const startRevision = this.below(2) === 0 ? 0 : 1 + this.below(current + 5);
    const key = this.key();
    const form = this.below(5);
    const end = form < 2 ? '' : form === 2 ? '\0' : `${key}\xff`.slice(0, 2);
    if (end !== '' && end !== '\0' && end <= key) return;
    const options = {
      startRevision,
      progressNotify: this.below(2) === 0,
      filters: this.below(3) === 0 ? [this.below(3)] : [],
      prevKv: this.below(2) === 0,
      fragment: this.below(2) === 0,
    };
    let id = 0;
    while (checked.watchers.has(id)) id++;
    checked.watchers.set(id, {
      id,
      key,
      end,
      fromRevision: startRevision === 0 ? current + 1 : startRevision,
      isCreated: false,
      cancelRequested: false,
      isOver: false,
      isInFragments: false,
      received: [],
      lastRevision: 0,
      ...options,
    });
    const bytes = (text: string) => Uint8Array.from(text, (character) => character.charCodeAt(0));
    checked.stream.create({ key: bytes(key), rangeEnd: bytes(end), watchId: 0, ...options });
  }

  private cancel(checked: CheckedStream): void {
    const watchers = [...checked.watchers.values()].filter((watcher) => !watcher.cancelRequested);
    const watcher = watchers[this.below(Math.max(1, watchers.length))];
    if (watcher === undefined) return;
    watcher.cancelRequested = true;
    checked.stream.cancel(watcher.id);
  }

  private read(checked: CheckedStream, count: number): void {
    for (const response of checked.output.read(count)) this.check(checked, response);
  }

  private check(checked: CheckedStream, response: DecodedResponse): void {
    if (response.watchId === noWatchId) {
      this.counts.progress++;
      for (const watcher of checked.watchers.values()) this.checkProgress(watcher, response.revision);
      return;
    }
    const watcher = checked.watchers.get(response.watchId);
    check(watcher !== undefined, `a response for unknown watcher ${response.watchId}`);
    check(!watcher.isInFragments || response.events.length > 0, 'nothing is sent between fragments');
    if (response.created) {
      check(!watcher.isCreated, 'created once');
      watcher.isCreated = true;
      return;
    }
    check(watcher.isCreated && (!watcher.isOver || response.canceled), 'only a live watcher gets responses');
    if (response.canceled) {
      if (response.compactRevision !== 0) this.checkCompacted(watcher, response);
      else check(watcher.cancelRequested, 'only watchers that the client canceled are canceled');
      watcher.isOver = true;
      return;
    }
    if (response.events.length === 0) {
      this.counts.progress++;
      this.checkProgress(watcher, response.revision);
    } else this.checkEvents(watcher, response);
  }

  private checkCompacted(watcher: CheckedWatcher, response: DecodedResponse): void {
    this.counts.compacted++;
    check(response.revision === 0, 'a compaction cancel has no revision');
    check(response.compactRevision > watcher.lastRevision, 'what was needed next is compacted');
    check(response.compactRevision > watcher.fromRevision, 'the start was compacted');
  }

  private checkEvents(watcher: CheckedWatcher, response: DecodedResponse): void {
    this.counts.batches++;
    if (response.fragment) this.counts.fragments++;
    check(watcher.fragment || !response.fragment, 'fragments only where requested');
    if (watcher.fragment && response.events.length > 1) check(response.bytes < fragmentBytes, 'a fragment is small');
    for (const { type, keyValue, previous } of response.events) {
      this.counts.events++;
      const revision = modRevisionOf(keyValue);
      check(revision <= response.revision, 'the header is not behind the events');
      check(
        revision > watcher.lastRevision ||
          (watcher.isInFragments && revision === watcher.lastRevision) ||
          response.events.length > 1,
        'one revision is not spread over responses',
      );
      const name = nameOf(keyValue);
      watcher.received.push(type === EventType.delete ? `-${name}` : name);
      const before = this.store.everKeyValueAt(name.slice(0, name.lastIndexOf('@')), revision - 1);
      if (previous !== undefined) {
        check(watcher.prevKv && before !== undefined, 'a previous value where there is one');
        check(nameOf(previous) === nameOf(before), 'the right previous value');
      } else if (watcher.prevKv && before !== undefined)
        check(revision - 1 < this.store.compactRevision, 'the previous value is left out only when compacted');
    }
    const last = response.events[response.events.length - 1];
    watcher.lastRevision = last === undefined ? 0 : modRevisionOf(last.keyValue);
    watcher.isInFragments = response.fragment;
    if (!response.fragment) this.checkProgress(watcher, response.revision);
  }

  /** Returns the events that the watcher must receive up to `revision`, according to the naive store. */
  private expected(watcher: CheckedWatcher, to: number): string[] {
    const isExpected = (event: StoreEvent) => {
      if (watcher.filters.includes(event.type)) return false;
      if (watcher.end === '') return event.key === watcher.key;
      return event.key >= watcher.key && (watcher.end === '\0' || event.key < watcher.end);
    };
    return this.store.changes
      .filter(({ revision, event }) => revision >= watcher.fromRevision && revision <= to && isExpected(event))
      .map(({ event }) => (event.type === EventType.delete ? '-' : '') + nameOf(event.keyValue));
  }

  /** Checks that the watcher has all its events up to the revision, because a client may resume after it. */
  private checkProgress(watcher: CheckedWatcher, revision: number): void {
    if (!watcher.isCreated || watcher.isOver || watcher.cancelRequested) return;
    check(revision >= watcher.startRevision, 'no progress before the start');
    const expected = this.expected(watcher, revision);
    check(
      watcher.received.join() === expected.join(),
      `progress ${revision}: got ${watcher.received}, want ${expected}`,
    );
  }

  private checkComplete(checked: CheckedStream): void {
    for (const watcher of checked.watchers.values()) {
      check(watcher.isCreated && !watcher.isInFragments, 'every watcher was created');
      const expected = this.expected(watcher, this.store.currentRevision);
      const whole = expected.join();
      if (watcher.isOver) expected.length = watcher.received.length;
      check(
        watcher.received.join() === expected.join(),
        `watcher ${watcher.id} from ${watcher.fromRevision}: got ${watcher.received}, want ${whole}`,
      );
    }
  }
}
