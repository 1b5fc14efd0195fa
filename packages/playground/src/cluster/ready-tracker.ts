import type { Ready } from '@quorate/raft';
import { isPlainHeartbeat } from '../model/queries.ts';
import type { ReadyTask, ReadyView } from '../model/views.ts';

/** Follows the tasks of the current Ready as the replica does them. */
export class ReadyTracker {
  view: ReadyView | undefined;
  /** The current Ready has only heartbeats and their responses, so `view` keeps the previous one. */
  isRoutine = false;

  begin(content: Ready, isLeader: boolean): void {
    const { hardState, entries, snapshot, committedEntries, messages } = content;
    const needs: Readonly<Record<ReadyTask, boolean>> = {
      append: hardState !== undefined || entries.length > 0,
      sync: content.mustSync || snapshot !== undefined,
      send: messages.length > 0,
      apply: snapshot !== undefined || committedEntries.length > 0,
      advance: true,
    };
    const hasNews = needs.append || needs.apply || content.softState !== undefined || content.readStates.length > 0;
    this.isRoutine = !hasNews && needs.send && messages.every(isPlainHeartbeat);
    if (this.isRoutine) return;
    const order: ReadyTask[] = isLeader ? ['append', 'send', 'sync'] : ['append', 'sync', 'send'];
    const waiting = order.concat('apply', 'advance').filter((task) => needs[task]);
    this.view = { content, done: [], waiting };
  }

  finish(task: ReadyTask): void {
    const { view } = this;
    if (view?.waiting.includes(task))
      this.view = { ...view, done: [...view.done, task], waiting: view.waiting.filter((other) => other !== task) };
  }

  applied(index: number): void {
    const { committedEntries, snapshot } = this.view?.content ?? {};
    if (index >= (committedEntries?.at(-1)?.index ?? snapshot?.metadata.index ?? 0)) this.finish('apply');
  }
}
