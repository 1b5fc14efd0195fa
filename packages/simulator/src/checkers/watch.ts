import { type etcdserverpb, mvccpb } from '@quorate/api';
import { equalBytes } from '@quorate/base';
import type { History, Violation, WatchRecord } from '../history/history.ts';
import { findDifference, formatBytes } from './difference.ts';
import { nameOfInterval } from './operations.ts';
import type { Replay } from './replay.ts';
import { type ExpectedEvents, expectedEvents } from './watch-events.ts';

const checker = 'watch';

type WatchResponse = etcdserverpb.WatchResponse;

/**
 * Checks the guarantees of etcd's watches against the events of the replayed log. A watch receives all events that
 * match it from its start on, each once, in order, with correct previous values, and revisions are never split. A
 * progress notice arrives after all events up to its revision, and no header of events is ahead of them. A compaction
 * cancels a watch only when it removed revisions that the watch needed.
 */
export function checkWatches(history: History, replay: Replay): Violation[] {
  const violations: Violation[] = [];
  for (const watch of history.watches) {
    const problem = new WatchCheck(watch, replay).run();
    if (problem === undefined) continue;
    const { id, client, member, request } = watch;
    const start = request.startRevision === 0 ? '' : ` from ${request.startRevision}`;
    const name = `watch ${id} (client ${client} at ${member}, ${nameOfInterval(request)}${start})`;
    violations.push({ checker, text: `${name} ${problem}` });
  }
  return violations;
}

/** Checks one watch and stops at the first violation, because the messages after it are likely to be wrong as well. */
class WatchCheck {
  private readonly watch: WatchRecord;
  private readonly replay: Replay;
  private expected: Iterator<ExpectedEvents> = [][Symbol.iterator]();
  /**
   * The next expected revision; undefined when the watch has received everything. `receivedCount` counts its received
   * events.
   */
  private expectedNext: ExpectedEvents | undefined;
  private receivedCount = 0;
  /** The first revision of the watch; known after its creation. */
  private first = 0;
  private watchId = 0;
  private lastRevision = 0;
  private progressRevision = 0;
  private isFragmented = false;
  private isOver = false;

  constructor(watch: WatchRecord, replay: Replay) {
    this.watch = watch;
    this.replay = replay;
  }

  /** Returns the description of the first violation. */
  run(): string | undefined {
    const [created, ...others] = this.watch.responses;
    if (created === undefined) return undefined;
    const problem = this.create(created.message);
    if (problem !== undefined) return problem;
    for (const { atMs, message } of others) {
      const problem = this.isOver ? 'received a message after its end' : this.checkMessage(message);
      if (problem !== undefined) return `${problem} (at ${atMs} ms)`;
    }
    if (this.isOver || this.expectedNext === undefined || this.expectedNext.revision > this.watch.completeTo)
      return undefined;
    return `ended without ${this.nameOfExpected()}, although there was time`;
  }

  private create(message: WatchResponse): string | undefined {
    if (!message.created) return 'has a first response that does not confirm its creation';
    if (message.events.length > 0) return 'has events in the response that confirms its creation';
    this.isOver = message.canceled;
    this.watchId = message.watchId;
    if (this.isOver) return undefined;
    const { request } = this.watch;
    const revision = message.header?.revision ?? 0;
    if (revision > this.replay.revision) {
      return `was created at revision ${revision}, but the last one is ${this.replay.revision}`;
    }
    this.first = request.startRevision > 0 ? request.startRevision : revision + 1;
    this.expected = expectedEvents(this.replay, request, this.first)[Symbol.iterator]();
    this.advance();
    return undefined;
  }

  private checkMessage(message: WatchResponse): string | undefined {
    if (message.created) return 'was created a second time';
    if (message.watchId !== this.watchId && (message.watchId !== -1 || message.events.length > 0)) {
      return `received a response for watch id ${message.watchId}, its own is ${this.watchId}`;
    }
    if (message.canceled) return this.cancel(message);
    return message.events.length === 0 ? this.progress(message) : this.checkEvents(message);
  }

  private cancel({ compactRevision, events }: WatchResponse): string | undefined {
    this.isOver = true;
    if (events.length > 0) return 'was cancelled with events';
    if (compactRevision === 0) return undefined;
    if (!this.replay.compactions.has(compactRevision)) {
      return `was cancelled for a compaction at ${compactRevision}, which never happened`;
    }
    const needed = Math.max(this.first, this.lastRevision + 1);
    if (compactRevision > needed) return undefined;
    return `was cancelled for the compaction at ${compactRevision}, but needed only ${needed} and later`;
  }

  /** The watch must have received all events up to the revision of the notice, because a client resumes from there. */
  private progress({ header, fragment }: WatchResponse): string | undefined {
    const revision = header?.revision ?? 0;
    if (fragment || this.isFragmented) return 'has a progress notice between the fragments of a response';
    if (revision > this.replay.revision) {
      return `has a progress notice of ${revision}, but the last revision is ${this.replay.revision}`;
    }
    if (this.expectedNext !== undefined && this.expectedNext.revision <= revision) {
      return `has a progress notice of ${revision} before ${this.nameOfExpected()}`;
    }
    if (revision < this.watch.request.startRevision) return `has a progress notice of ${revision}, before its start`;
    const before = Math.max(this.progressRevision, this.lastRevision);
    if (revision < before) return `has a progress notice of ${revision} after revision ${before}`;
    this.progressRevision = revision;
    return undefined;
  }

  private checkEvents({ header, events, fragment }: WatchResponse): string | undefined {
    if (fragment && !this.watch.request.fragment) return 'has a fragmented response, which it did not request';
    for (const event of events) {
      const problem = this.checkEvent(event);
      if (problem !== undefined) return problem;
    }
    this.isFragmented = fragment;
    if (this.receivedCount > 0 && !fragment) return `has a response with only a part of revision ${this.lastRevision}`;
    const revision = header?.revision ?? 0;
    if (revision < this.lastRevision)
      return `has a response of revision ${revision} with events of ${this.lastRevision}`;
    // Some clients resume after the header. With the check above, this also makes the headers rise.
    const isAhead = !fragment && this.expectedNext !== undefined && this.expectedNext.revision <= revision;
    return isAhead ? `has a response of revision ${revision} before ${this.nameOfExpected()}` : undefined;
  }

  private checkEvent(event: mvccpb.Event): string | undefined {
    const { kv } = event;
    if (kv === undefined) return 'has an event without a key';
    const { expectedNext, receivedCount } = this;
    const expected = expectedNext?.events[receivedCount];
    if (
      expectedNext === undefined ||
      expected === undefined ||
      expectedNext.revision !== kv.modRevision ||
      !isSame(expected, event)
    ) {
      return this.explain(event, kv.modRevision);
    }
    const difference = this.compare(event, expected);
    if (difference !== undefined) return `has a wrong event for ${nameOf(event)}: ${difference}`;
    this.lastRevision = expectedNext.revision;
    this.receivedCount = receivedCount + 1;
    if (this.receivedCount === expectedNext.events.length) this.advance();
    return undefined;
  }

  /** A compacted previous value may be missing. */
  private compare(event: mvccpb.Event, expected: mvccpb.Event): string | undefined {
    const wasKept = (event.kv?.modRevision ?? 0) - 1 >= this.replay.compactRevision;
    const mayLack = event.prevKv === undefined && !wasKept;
    return findDifference(event, mayLack ? { ...expected, prevKv: undefined } : expected);
  }

  /** Explains why an event is not the expected one. */
  private explain(event: mvccpb.Event, revision: number): string {
    const hasHappened = this.replay.model.eventsOf(revision).some((other) => isSame(other, event));
    const name = nameOf(event);
    if (!hasHappened) return `has ${name}, which never happened`;
    if (revision < this.first) return `has ${name}, from before its start at ${this.first}`;
    const [wanted] = expectedEvents(this.replay, this.watch.request, revision);
    const isWanted = wanted?.revision === revision && wanted.events.some((other) => isSame(other, event));
    if (!isWanted) return `has ${name}, which it does not watch`;
    const isBeforeExpected = this.expectedNext === undefined || revision < this.expectedNext.revision;
    if (isBeforeExpected || this.isReceived(event)) return `has ${name} again, after revision ${this.lastRevision}`;
    return `has ${name} before ${this.nameOfExpected()}`;
  }

  /** Returns whether the watch has already received this event of the current revision. */
  private isReceived(event: mvccpb.Event): boolean {
    const { expectedNext } = this;
    if (expectedNext?.revision !== event.kv?.modRevision) return false;
    return expectedNext?.events.slice(0, this.receivedCount).some((other) => isSame(other, event)) === true;
  }

  private advance(): void {
    this.receivedCount = 0;
    const next = this.expected.next();
    this.expectedNext = next.done === true ? undefined : next.value;
  }

  private nameOfExpected(): string {
    const event = this.expectedNext?.events[this.receivedCount];
    return event === undefined ? 'nothing' : nameOf(event);
  }
}

/** Returns whether two events of one revision concern the same key. */
function isSame(a: mvccpb.Event, b: mvccpb.Event): boolean {
  return a.type === b.type && a.kv !== undefined && b.kv !== undefined && equalBytes(a.kv.key, b.kv.key);
}

/** Returns a name such as `the put of "a" at 12`. */
function nameOf({ type, kv }: mvccpb.Event): string {
  const verb = type === mvccpb.EventType.PUT ? 'put' : 'delete';
  return kv === undefined ? `a ${verb}` : `the ${verb} of ${formatBytes(kv.key)} at ${kv.modRevision}`;
}
