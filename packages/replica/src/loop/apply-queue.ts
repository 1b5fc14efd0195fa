import { type Clock, Slice, type SliceScheduler } from '@quorate/base';
import { type ConfState, type Entry, EntryType, type Snapshot } from '@quorate/raft';
import type { StateMachine } from './contract.ts';
import type { Proposer } from './proposer.ts';
import type { ReplicaMetrics } from './replica-metrics.ts';

export interface ApplyQueueDeps<Result> {
  readonly clock: Clock;
  readonly machine: StateMachine<Result>;
  readonly slices: SliceScheduler;
  readonly metrics: Pick<ReplicaMetrics, 'installingSnapshot'>;
  /** Completes the proposals of this member. */
  readonly proposer: Pick<Proposer<Result, unknown, never>, 'complete' | 'completeConfChange'>;
  /** A snapshot has replaced the state. */
  readonly onInstalled: () => void;
  /** Raft has a new configuration. */
  readonly onConfState: (confState: ConfState) => void;
  /**
   * The queue calls it after it has applied entries. `term` is the term of the last one; undefined when no entry was
   * finished.
   */
  readonly onApplied: (term: number | undefined) => void;
  /** All queued entries are applied, in a later turn of the event loop than the one that added them. */
  readonly onCaughtUp: () => void;
  readonly onFatal: (error: unknown) => void;
}

/**
 * Applies committed entries and the leader's snapshots in order. It applies entries synchronously as long as that takes
 * no longer than one slice. The rest is queued and applied slice by slice, so that messages, heartbeats and reads are
 * processed in between.
 */
export class ApplyQueue<Result> {
  private readonly deps: ApplyQueueDeps<Result>;
  private readonly sliceMs: number;
  /** Entries to apply, and callbacks to run after all entries before them. */
  private queue: (Entry | (() => void))[] = [];
  private next = 0;
  private isStopped = false;
  private idle: Promise<void> | undefined;

  constructor(deps: ApplyQueueDeps<Result>, sliceMs: number) {
    this.deps = deps;
    this.sliceMs = sliceMs;
  }

  /** Returns whether entries or a snapshot are not applied yet. */
  get isBusy(): boolean {
    return this.idle !== undefined;
  }

  /** Resolves when the queue is empty. Returns undefined when it is empty already. */
  whenIdle(): Promise<void> | undefined {
    return this.idle;
  }

  add(entries: readonly Entry[]): void {
    if (this.idle !== undefined) {
      for (const entry of entries) this.queue.push(entry);
      return;
    }
    const { clock } = this.deps;
    const applied = this.apply(entries, 0, new Slice(clock, clock.nowMs() + this.sliceMs));
    if (applied === entries.length) return;
    this.queue = entries.slice(applied);
    this.idle = this.applyRemaining();
    this.idle.catch(this.deps.onFatal);
  }

  /** Replaces the state with a snapshot. Later entries wait for it. Call it only while the queue is empty. */
  addSnapshot(snapshot: Snapshot): void {
    this.idle = this.install(snapshot).then(() => this.applyRemaining());
    this.idle.catch(this.deps.onFatal);
  }

  private async install(snapshot: Snapshot): Promise<void> {
    const { machine, metrics, onConfState, onInstalled, onApplied } = this.deps;
    metrics.installingSnapshot(true);
    onConfState(snapshot.metadata.confState);
    await machine.restore(snapshot);
    onInstalled();
    metrics.installingSnapshot(false);
    if (!this.isStopped) onApplied(snapshot.metadata.term);
  }

  /** Runs the callback after all entries added so far. Call it only while the queue is busy. */
  afterApplied(callback: () => void): void {
    this.queue.push(callback);
  }

  /** Applies no further entry. */
  stop(): void {
    this.isStopped = true;
  }

  private async applyRemaining(): Promise<void> {
    const { slices, onCaughtUp } = this.deps;
    while (!this.isStopped && this.next < this.queue.length) {
      await slices.run((slice) => this.applySlice(slice), 'apply');
    }
    this.idle = undefined;
    if (!this.isStopped) onCaughtUp();
  }

  private applySlice(slice: Slice): void {
    if (this.isStopped) return;
    this.next += this.apply(this.queue, this.next, slice);
    // A queue that stays busy must not keep its applied entries in memory.
    if (this.next * 2 < this.queue.length) return;
    this.queue = this.queue.slice(this.next);
    this.next = 0;
  }

  /** Applies entries from position `from` until the slice ends. Returns the number of finished entries. */
  private apply(entries: readonly (Entry | (() => void))[], from: number, slice: Slice): number {
    const { machine, proposer, onApplied } = this.deps;
    let term: number | undefined;
    let at = from;
    while (at < entries.length) {
      const entry = entries[at] as Entry | (() => void);
      if (typeof entry === 'function') entry();
      else {
        const applied = entry.type === EntryType.Normal ? machine.apply(entry, slice) : this.applyConfChange(entry);
        if (applied === 'unfinished') break;
        if (applied !== undefined) proposer.complete(applied.idHigh, applied.idLow, applied.result);
        term = entry.term;
      }
      if (++at < entries.length && slice.isOver()) break;
    }
    onApplied(term);
    return at - from;
  }

  private applyConfChange(entry: Entry): undefined {
    const { machine, proposer, onConfState } = this.deps;
    const applied = machine.applyConfChange(entry);
    if (applied === undefined) return;
    proposer.completeConfChange(applied.id, applied.result);
    onConfState(applied.confState);
  }
}
