import type { Ready } from '@quorate/raft';
import { sortMessages } from '@quorate/replica/core';
import { isPlainHeartbeat } from '../model/queries.ts';
import type { ReadyTask, ReadyView } from '../model/views.ts';

interface TrackedReady extends Omit<ReadyView, 'earlier'> {
  /** The task `sync` is done when the records of this Ready are durable. It may be an earlier Ready. */
  readonly syncedWith: Ready;
}

/** Follows the tasks of each Ready as the replica does them. Several Readys can wait for the disk at the same time. */
export class ReadyTracker {
  /** The last Ready that had more than heartbeats and their responses. */
  view: ReadyView | undefined;
  /** The last Ready has only heartbeats and their responses. */
  isRoutine = false;
  /** The Ready of `view`, and before it the earlier Readys that have tasks left. */
  private readies: readonly TrackedReady[] = [];
  private hasUnsentMessages = false;

  begin(content: Ready): void {
    const { hardState, entries, snapshot, committedEntries } = content;
    const { atOnce, afterSync } = sortMessages(content.messages);
    const hasOwnSync = content.mustSync || snapshot !== undefined;
    const unsynced = this.readies.findLast(({ waiting }) => waiting.includes('sync'));
    const needs: Readonly<Record<ReadyTask, boolean>> = {
      send: atOnce.length > 0,
      append: hardState !== undefined || entries.length > 0,
      apply: snapshot !== undefined || committedEntries.length > 0,
      sync: hasOwnSync || (afterSync.length > 0 && unsynced !== undefined),
      deliver: afterSync.length > 0,
    };
    this.hasUnsentMessages = needs.send;
    const hasNews = content.softState !== undefined || content.readStates.length > 0;
    this.isRoutine = !hasNews && needs.send && content.messages.every(isPlainHeartbeat);
    if (this.isRoutine) return;
    let rest: ReadyTask[] = needs.sync ? ['apply', 'sync', 'deliver'] : ['deliver', 'apply'];
    if (snapshot !== undefined) rest = ['sync', 'apply', 'deliver'];
    const waiting = (['send', 'append', ...rest] as const).filter((task) => needs[task]);
    const syncedWith = hasOwnSync ? content : (unsynced?.syncedWith ?? content);
    this.update([...this.readies, { content, done: [], waiting, syncedWith }]);
  }

  get waitsForSync(): boolean {
    return this.readies.some(({ waiting }) => waiting.includes('sync'));
  }

  /** Notes that the replica has sent messages. Returns whether they are those that a Ready sends at once. */
  sent(): boolean {
    const isAtOnce = this.hasUnsentMessages;
    this.hasUnsentMessages = false;
    if (isAtOnce) this.finish('send');
    else this.delivered();
    return isAtOnce;
  }

  appended(): void {
    this.finish('append');
  }

  /** Notes that a sync begins. Returns the function to call at its end. */
  syncStarted(): () => void {
    const covered = this.readies.filter(({ waiting }) => !waiting.includes('append')).map(({ content }) => content);
    return () => this.finish('sync', ({ syncedWith }) => covered.includes(syncedWith));
  }

  /** The replica delivers the responses of all Readys that share a sync together. */
  delivered(): void {
    this.finish('deliver', ({ waiting }) => !waiting.includes('sync'));
  }

  applied(index: number): void {
    this.finish(
      'apply',
      ({ content }) => index >= (content.committedEntries.at(-1)?.index ?? content.snapshot?.metadata.index ?? 0),
    );
  }

  private finish(task: ReadyTask, isDone: (ready: TrackedReady) => boolean = () => true): void {
    this.update(
      this.readies.map((ready) =>
        ready.waiting.includes(task) && isDone(ready)
          ? { ...ready, done: [...ready.done, task], waiting: ready.waiting.filter((other) => other !== task) }
          : ready,
      ),
    );
  }

  private update(readies: readonly TrackedReady[]): void {
    const last = readies.at(-1);
    this.readies = readies.filter((ready) => ready === last || ready.waiting.length > 0);
    this.view = last && { ...last, earlier: this.readies.length - 1 };
  }
}
