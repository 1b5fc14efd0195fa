import { concatBytes } from '@quorate/base';
import { segmentName } from '../format/names.ts';
import { encodeSegment, joinBlocks, type Position } from '../format/segment.ts';
import { type ClusterHead, ClusterReads } from './cluster-reads.ts';
import type { JobDeps, JobOptions } from './contract.ts';
import { LeaseLookups } from './lease-lookups.ts';
import { backoffMs, Pause } from './pause.ts';
import { type Cut, SegmentBuilder } from './segment-builder.ts';

/** A segment ends at this size of changes. While the one before it is not saved, the watch then pauses. */
const segmentBytesMax = 8 * 1024 * 1024;
/** Smaller segments are merged, up to the second size. */
const smallBytesMax = 512 * 1024;
const mergedBytesMax = 4 * 1024 * 1024;
/** A segment waits this long for the TTLs of its leases. Later ones go into the next segment. */
const leaseWaitMs = 50;
const retryMsMax = 5_000;

export interface TimelineStart {
  readonly id: string;
  readonly clusterId: string;
  readonly position: Position;
  readonly untilMs: number;
}

interface NumberedCut extends Cut {
  readonly firstNumber: number;
  readonly lastNumber: number;
}

/** Writes the segments of one timeline, one after the other and whatever happens to the cluster. */
export class TimelineWriter {
  readonly id: string;
  readonly clusterId: string;
  readonly builder: SegmentBuilder;
  /** The size of all changes that this process has saved. */
  changeBytes = 0;
  /** The last revision that the cluster is known to have had. */
  clusterRevision: number;
  /** Resolves when {@link end} has taken effect, and rejects when the job stops before that. */
  readonly finished: Promise<void>;
  private readonly deps: JobDeps;
  private readonly options: JobOptions;
  private readonly pause: Pause;
  private readonly leases: LeaseLookups;
  private small: NumberedCut[] = [];
  private smallBytes = 0;
  private smallSinceMs = 0;
  private merging: Promise<void> | undefined;
  private isEnding = false;

  constructor(deps: JobDeps, options: JobOptions, start: TimelineStart, signal: AbortSignal) {
    this.deps = deps;
    this.options = options;
    this.id = deps.status.timeline = start.id;
    this.clusterId = start.clusterId;
    this.clusterRevision = deps.status.savedRevision = start.position.revision;
    this.pause = new Pause(deps.clock, signal);
    const reads = new ClusterReads(deps, signal);
    this.leases = new LeaseLookups(
      (id) => reads.grantedSeconds(id),
      () => this.pause.wake(),
    );
    this.builder = new SegmentBuilder(deps.encoding.compress, this.leases, start.position, start.untilMs);
    this.finished = this.run();
    this.finished.catch((error: unknown) => signal.aborted || deps.status.failed('changes', error));
  }

  get isFull(): boolean {
    return this.builder.changeBytes >= segmentBytesMax;
  }

  addHead(head: ClusterHead): void {
    const { builder, deps } = this;
    this.clusterRevision = Math.max(this.clusterRevision, head.revision);
    builder.position = { ...builder.position, raftTerm: Math.max(builder.position.raftTerm, head.raftTerm) };
    builder.addProbe(head);
    if (head.revision <= deps.status.savedRevision) deps.status.savedUntil(head.untilMs);
    this.leases.resume();
    this.pause.wake();
  }

  /** Call it after events were added. @returns false if the builder is still full after the time */
  async whenRoom(timeoutMs: number): Promise<boolean> {
    this.pause.wake();
    if (this.isFull) await this.pause.until(() => !this.isFull, timeoutMs);
    return !this.isFull;
  }

  /** Saves what is left. */
  end(): Promise<void> {
    this.isEnding = true;
    this.pause.wake();
    return this.finished;
  }

  private async run(): Promise<void> {
    const { builder, pause, leases, options } = this;
    const { clock, status } = this.deps;
    let cutMs = -Infinity;
    for (let number = 1; ; number++) {
      const isUrgent = () => this.isEnding || this.isFull;
      const isAwaited = () => status.flushes > 0 && clock.nowMs() >= cutMs + options.timing.probeMs;
      await pause.until(() => isUrgent() || isAwaited(), cutMs + options.intervalMs - clock.nowMs());
      await pause.until(() => isUrgent() || builder.hasChanges, cutMs + options.timing.idleMs - clock.nowMs());
      await pause.until(() => isUrgent() || builder.hasChanges || builder.hasProbes);
      await pause.until(() => leases.isIdle, leaseWaitMs);
      if (!builder.hasChanges && !builder.hasProbes) return this.merging;
      cutMs = clock.nowMs();
      this.changeBytes += builder.changeBytes;
      const cut = { ...(await builder.cut()), firstNumber: number, lastNumber: number };
      pause.wake();
      const bytes = await this.saveWithRetries(cut);
      status.savedRevision = cut.end.revision;
      if (cut.untilMs >= options.startedMs) status.savedUntil(cut.untilMs);
      status.savedChanges(bytes, cut.end.revision > cut.start.revision);
      this.keepForMerge(cut, bytes);
    }
  }

  private async saveWithRetries(cut: NumberedCut): Promise<number> {
    const { store, status } = this.deps;
    const { name, content } = await this.encode(cut);
    for (let failures = 1; ; failures++) {
      try {
        await store.write(name, content);
        status.succeeded('changes');
        return content.length;
      } catch (error) {
        await this.pause.for(0);
        status.failed('changes', error);
        await this.pause.for(backoffMs(this.options.timing.retryMs, failures, retryMsMax));
      }
    }
  }

  private async encode({ start, end, blocks, ...fields }: NumberedCut): Promise<{ name: string; content: Uint8Array }> {
    const { keys, encrypt } = this.deps.encoding;
    const name = segmentName(this.id, { ...fields, after: start.revision, last: end.revision, job: this.options.job });
    const chunks: Uint8Array[] = [];
    for await (const chunk of encrypt([joinBlocks(blocks)])) chunks.push(chunk);
    return { name, content: encodeSegment({ name, keys, sumBefore: start.sum, end }, concatBytes(chunks)) };
  }

  /** Two segments a second would make a restore slow. The job cannot read what it has encrypted, so it merges from memory. */
  private keepForMerge(cut: NumberedCut, bytes: number): void {
    const nowMs = this.deps.clock.nowMs();
    const isSmall = bytes <= smallBytesMax;
    if (this.small.length === 0) this.smallSinceMs = nowMs;
    if (isSmall) this.small.push(cut);
    this.smallBytes += bytes;
    if (isSmall && this.smallBytes < mergedBytesMax && nowMs - this.smallSinceMs < this.options.timing.mergeMs) return;
    const cuts = this.small;
    this.small = [];
    this.smallBytes = 0;
    if (cuts.length > 1 && this.merging === undefined) this.merging = this.merge(cuts);
  }

  /** The retention removes the parts later. */
  private async merge(cuts: readonly NumberedCut[]): Promise<void> {
    const { store, status } = this.deps;
    const { start, fromMs, firstNumber } = cuts[0] as NumberedCut;
    const blocks = cuts.flatMap((cut) => cut.blocks);
    try {
      const { name, content } = await this.encode({
        ...(cuts.at(-1) as NumberedCut),
        start,
        fromMs,
        firstNumber,
        blocks,
      });
      await store.write(name, content);
      status.savedChanges(content.length, false);
      status.succeeded('merge');
    } catch (error) {
      status.failed('merge', error);
    }
    this.merging = undefined;
  }
}
