import { mvccpb } from '@quorate/api';
import { Fifo } from '@quorate/base';
import { precisionMs } from '../catalog/stretches.ts';
import type { Encoding } from '../coding.ts';
import { addChecksum, type Probe, RecordWriter } from '../format/records.ts';
import type { Position } from '../format/segment.ts';
import type { WallTime } from './clocks.ts';
import type { ClusterHead } from './cluster-reads.ts';
import type { LeaseLookups } from './lease-lookups.ts';

/** The probes of about seven hours wait for their revisions. Later revisions then have no exact time. */
const probesMax = 100_000;
/** The builder remembers the sums of this many revisions, to compare them with those of another job. */
const sumsMax = 2 ** 18;

type QueuedProbe = { -readonly [Name in keyof Probe | 'startMs']: ClusterHead[Name] };

/** The content of a segment. */
export interface Cut {
  readonly start: Position;
  readonly end: Position;
  readonly fromMs: number;
  readonly untilMs: number;
  readonly job: string;
  /** The monotonic time of `untilMs`, or -Infinity before the first probe of the id. */
  readonly seenMs: number;
  readonly blocks: readonly Uint8Array[];
}

/** Collects whole revisions with their times for the next segment. */
export class SegmentBuilder {
  /** The end of the last complete revision. */
  position: Position;
  /** All times of a segment are those of this id. */
  job: string;
  readonly firstRevision: number;
  private readonly compress: Encoding['compress'];
  private readonly leases: LeaseLookups;
  private start: Position;
  private records: RecordWriter;
  /** The beginning of a revision that is too large for one response. */
  private part: RecordWriter | undefined;
  private partSum = 0;
  /** These probes have seen revisions that have not arrived, or have not been written for lack of a later one. */
  private probes = new Fifo<QueuedProbe>();
  private lastProbe: QueuedProbe | undefined;
  private readonly sums = new Uint32Array(sumsMax);
  private seenMs = -Infinity;
  private arrivalMs = 0;
  private writtenByMs = 0;
  private fromMs: number | undefined;
  private untilMs: number;

  constructor(compress: Encoding['compress'], leases: LeaseLookups, position: Position, { wallMs, job }: WallTime) {
    this.compress = compress;
    this.leases = leases;
    this.position = this.start = position;
    this.firstRevision = position.revision;
    this.sums[position.revision % sumsMax] = position.sum;
    this.untilMs = wallMs;
    this.job = job;
    this.records = new RecordWriter(compress);
  }

  get changeBytes(): number {
    return this.records.changeBytes;
  }

  get hasChanges(): boolean {
    const { position, start } = this;
    // The next process needs the checksum of the first revision to continue the timeline.
    return position.revision > start.revision || position.lastSum !== start.lastSum || this.leases.hasResults;
  }

  /** Tells whether the next segment would add a time. */
  get hasProbes(): boolean {
    return this.fromMs !== undefined || (this.probes.peek()?.revision ?? Infinity) <= this.position.revision;
  }

  /** Returns the sum of the timeline at a revision, if this builder has seen it lately. */
  sumAt(revision: number): number | undefined {
    const last = this.position.revision;
    const isKnown = revision >= this.firstRevision && revision <= last && revision > last - sumsMax;
    return isKnown ? this.sums[revision % sumsMax] : undefined;
  }

  addProbe({ revision, byMs, untilMs, startMs, job }: ClusterHead): void {
    if (job !== this.job) return;
    if (this.lastProbe?.revision === revision && this.probes.length > 0) {
      Object.assign(this.lastProbe, { untilMs, startMs });
    } else if (this.probes.length < probesMax) {
      this.lastProbe = { revision, byMs, untilMs, startMs };
      this.probes.push(this.lastProbe);
    }
  }

  /** Adds events of the next revision. They count only when the revision is complete. */
  addEvents(events: readonly mvccpb.Event[], isComplete: boolean, arrival: WallTime): void {
    const revision = this.position.revision + 1;
    if (isComplete) this.addTime(revision, arrival);
    const writer = this.writerFor(isComplete);
    for (const { type, kv } of events) {
      const isDelete = type === mvccpb.EventType.DELETE;
      this.partSum = addChecksum(this.partSum, writer.change(kv as mvccpb.KeyValue, isDelete));
      if (isDelete) this.leases.onDelete();
      else this.leases.onPut(kv?.lease ?? 0n, revision);
    }
    if (!isComplete) return;
    if (this.part !== undefined) this.records.append(this.part);
    const { sum, raftTerm, indexLead } = this.position;
    this.position = { revision, sum: addChecksum(sum, this.partSum), lastSum: this.partSum, raftTerm, indexLead };
    this.sums[revision % sumsMax] = this.position.sum;
    this.dropPart();
  }

  dropPart(): void {
    this.part = undefined;
    this.partSum = 0;
  }

  /** See {@link RecordWriter.compressed}. */
  compressed(): Promise<unknown> | undefined {
    return (this.part ?? this.records).compressed();
  }

  /** Returns all complete revisions since the last call. @param nextJob the id for the next segment */
  async cut(nextJob: string): Promise<Cut> {
    this.writeProbesBefore(this.position.revision + 1);
    const { records, start, position: end, untilMs, fromMs = untilMs, job, seenMs } = this;
    for (const lease of this.leases.take()) records.lease(lease);
    this.records = new RecordWriter(this.compress);
    this.start = end;
    this.writtenByMs = 0;
    this.fromMs = undefined;
    if (nextJob !== job) [this.job, this.probes, this.arrivalMs, this.seenMs] = [nextJob, new Fifo(), 0, -Infinity];
    return { start, end, fromMs, untilMs, job, seenMs, blocks: await records.finish() };
  }

  private writerFor(isComplete: boolean): RecordWriter {
    if (!isComplete) this.part ??= new RecordWriter(this.compress);
    return this.part ?? this.records;
  }

  /** While the target is away the watch pauses, and a probe then knows a better time than the arrival. */
  private addTime(revision: number, arrival: WallTime): void {
    this.writeProbesBefore(revision);
    if (arrival.job === this.job) this.arrivalMs = arrival.wallMs;
    // After a jump of the clock, the change comes after every time that can be restored from this segment.
    const lateMs = Math.max(arrival.wallMs, this.arrivalMs, (this.lastProbe?.untilMs ?? 0) + precisionMs + 1);
    const byMs = Math.min(arrival.job === this.job ? arrival.wallMs : lateMs, this.probes.peek()?.byMs ?? Infinity);
    if (byMs !== this.writtenByMs) this.records.time(byMs);
    this.writtenByMs = byMs;
  }

  private writeProbesBefore(revision: number): void {
    while ((this.probes.peek()?.revision ?? Infinity) < revision) {
      const probe = this.probes.shift() as QueuedProbe;
      this.records.probe(probe);
      this.fromMs ??= probe.byMs;
      this.untilMs = probe.untilMs;
      this.seenMs = probe.startMs;
    }
  }
}
