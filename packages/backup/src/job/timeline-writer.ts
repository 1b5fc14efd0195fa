import { segmentName } from '../format/names.ts';
import { encodeSegment, joinBlocks, type Position } from '../format/segment.ts';
import type { UsersSpan } from '../format/users.ts';
import { joinChunks } from '../join-chunks.ts';
import type { RunClock } from './clocks.ts';
import { type ClusterHead, ClusterReads } from './cluster-reads.ts';
import type { JobContext, JobOptions } from './contract.ts';
import { LeaseLookups } from './lease-lookups.ts';
import type { Scope } from './scope.ts';
import { type Cut, SegmentBuilder } from './segment-builder.ts';
import type { UserPoller } from './user-poller.ts';

/** A segment ends at this size of changes. While the one before it is not saved, the watch then pauses. */
const segmentBytesMax = 8 * 1024 * 1024;
/** Smaller segments are merged, up to the second size. */
const smallBytesMax = 512 * 1024;
const mergedBytesMax = 4 * 1024 * 1024;
/** A segment waits this long for the TTLs of its leases. Later ones go into the next segment. */
const leaseWaitMs = 50;

export interface WriterStart {
  readonly id: string;
  readonly position: Position;
  /** The end of the last segment on the wall clock. */
  readonly untilMs: number;
}

interface NumberedCut extends Cut {
  readonly firstNumber: number;
  readonly lastNumber: number;
  readonly users: UsersSpan | undefined;
}

/** Writes the segments of one timeline, one after the other and whatever happens to the cluster. */
export class TimelineWriter {
  readonly id: string;
  readonly builder: SegmentBuilder;
  /** The size of all changes that this process has saved. */
  changeBytes = 0;
  /** The last revision that the cluster is known to have had. */
  clusterRevision: number;
  /** The segments reach this revision. */
  savedRevision: number;
  /** The segments have all changes before this monotonic time. */
  savedUntilMs = -Infinity;
  private readonly finished: Promise<void>;
  private readonly deps: JobContext & { readonly run: RunClock; readonly users: UserPoller };
  private readonly options: JobOptions;
  private readonly scope: Scope;
  private readonly leases: LeaseLookups;
  private small: NumberedCut[] = [];
  private smallBytes = 0;
  private smallSinceMs = 0;
  private merging: Promise<void> | undefined;
  private isEnding = false;

  /** @param scope ends the writer, also if it has not saved everything */
  constructor(deps: TimelineWriter['deps'], options: JobOptions, start: WriterStart, scope: Scope) {
    this.deps = deps;
    this.options = options;
    this.id = start.id;
    this.clusterRevision = this.savedRevision = start.position.revision;
    this.scope = scope;
    const reads = new ClusterReads(deps, scope.signal);
    this.leases = new LeaseLookups(
      (id) => reads.grantedSeconds(id),
      () => scope.wake(),
    );
    const time = { ...deps.wall.read(), wallMs: start.untilMs };
    this.builder = new SegmentBuilder(deps.encoding.compress, this.leases, start.position, time);
    this.finished = this.run();
    this.finished.catch((error: unknown) => scope.signal.aborted || deps.report.failed('changes', error));
  }

  get isFull(): boolean {
    return this.builder.changeBytes >= segmentBytesMax;
  }

  addHead(head: ClusterHead): void {
    const { builder } = this;
    this.clusterRevision = Math.max(this.clusterRevision, head.revision);
    builder.position = { ...builder.position, raftTerm: Math.max(builder.position.raftTerm, head.raftTerm) };
    builder.addProbe(head);
    if (head.revision <= this.savedRevision) this.savedUntilMs = head.startMs;
    this.leases.resume();
    this.scope.wake();
  }

  /** Call it after events were added. @returns false if the builder is still full after the time */
  async whenRoom(timeoutMs: number): Promise<boolean> {
    this.scope.wake();
    if (this.isFull) await this.scope.until(() => !this.isFull, timeoutMs);
    return !this.isFull;
  }

  /** Saves what is left. @throws the reason of the scope, if that ends first */
  end(): Promise<void> {
    this.isEnding = true;
    this.scope.wake();
    return this.finished;
  }

  private async run(): Promise<void> {
    const { builder, scope, leases, options } = this;
    const { clock, report, wall, run, store, flushMs, users } = this.deps;
    const hasJumped = () => wall.read().job !== builder.job;
    const isUrgent = () => this.isEnding || this.isFull || hasJumped();
    for (let cutMs = -Infinity; ;) {
      const isAwaited = () => flushMs() !== undefined && clock.nowMs() >= cutMs + options.timing.probeMs;
      await scope.until(() => isUrgent() || isAwaited(), cutMs + options.intervalMs - clock.nowMs());
      await scope.until(() => isUrgent() || builder.hasChanges, cutMs + options.timing.idleMs - clock.nowMs());
      await scope.until(() => isUrgent() || builder.hasChanges || builder.hasProbes);
      await scope.until(() => leases.isIdle, leaseWaitMs);
      if (!builder.hasChanges && !builder.hasProbes && this.isEnding) return this.merging;
      // The first segment of the next id shows its time at once.
      cutMs = hasJumped() ? -Infinity : clock.nowMs();
      this.changeBytes += builder.changeBytes;
      const number = run.next();
      const changes = await builder.cut(wall.read().job);
      scope.wake();
      const cut = {
        ...changes,
        firstNumber: number,
        lastNumber: number,
        users: await users.confirm(changes.end.revision),
      };
      const { name, content } = await this.encode(cut);
      await report.retry('changes', scope, () => store.write(name, content));
      this.savedRevision = cut.end.revision;
      this.savedUntilMs = Math.max(this.savedUntilMs, cut.seenMs);
      report.savedChanges(content.length, cut.end.revision > cut.start.revision);
      this.keepForMerge(cut, content.length);
    }
  }

  private async encode({
    start,
    end,
    blocks,
    users,
    ...fields
  }: NumberedCut): Promise<{ name: string; content: Uint8Array }> {
    const { keys, encrypt } = this.deps.encoding;
    const name = segmentName(this.id, { ...fields, after: start.revision, last: end.revision });
    const content = await joinChunks(encrypt([joinBlocks(blocks)]));
    return { name, content: encodeSegment({ name, keys, sumBefore: start.sum, end, users }, content) };
  }

  /** Two segments a second would slow a restore. The job cannot decrypt its files, so it merges from memory. */
  private keepForMerge(cut: NumberedCut, bytes: number): void {
    const nowMs = this.deps.clock.nowMs();
    if (this.small.length > 0 && this.small[0]?.job !== cut.job) this.mergeSmall();
    const isSmall = bytes <= smallBytesMax;
    if (this.small.length === 0) this.smallSinceMs = nowMs;
    if (isSmall) this.small.push(cut);
    this.smallBytes += bytes;
    const isDue = this.smallBytes >= mergedBytesMax || nowMs - this.smallSinceMs >= this.options.timing.mergeMs;
    if (!isSmall || isDue) this.mergeSmall();
  }

  private mergeSmall(): void {
    const cuts = this.small;
    this.small = [];
    this.smallBytes = 0;
    if (cuts.length > 1 && this.merging === undefined) this.merging = this.merge(cuts);
  }

  /** The retention removes the parts later. */
  private async merge(cuts: readonly NumberedCut[]): Promise<void> {
    const { store, report } = this.deps;
    const { start, firstNumber } = cuts[0] as NumberedCut;
    // A segment before the first probe has the time of the job before it.
    const { fromMs } = cuts.find(({ seenMs }) => seenMs > -Infinity) ?? (cuts[0] as NumberedCut);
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
      report.savedChanges(content.length, false);
      report.succeeded('merge');
    } catch (error) {
      report.failed('merge', error);
    }
    this.merging = undefined;
  }
}
