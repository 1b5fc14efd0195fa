import { mvccpb } from '@quorate/api';
import { Fifo } from '@quorate/base';
import type { Encoding } from '../coding.ts';
import { addChecksum, type Probe, RecordWriter } from '../format/records.ts';
import type { Position } from '../format/segment.ts';
import type { LeaseLookups } from './lease-lookups.ts';

/** The probes of about seven hours wait for their revisions. Later revisions then have no exact time. */
const probesMax = 100_000;

/** The content of a segment. */
export interface Cut {
  readonly start: Position;
  readonly end: Position;
  readonly fromMs: number;
  readonly untilMs: number;
  readonly blocks: readonly Uint8Array[];
}

/** Collects whole revisions with their times for the next segment. */
export class SegmentBuilder {
  /** The end of the last complete revision. */
  position: Position;
  private readonly compress: Encoding['compress'];
  private readonly leases: LeaseLookups;
  private start: Position;
  private records: RecordWriter;
  /** The beginning of a revision that is too large for one response. */
  private part: RecordWriter | undefined;
  private partSum = 0;
  /** These probes have seen revisions that have not arrived, or have not been written for lack of a later one. */
  private readonly probes = new Fifo<{ -readonly [Name in keyof Probe]: Probe[Name] }>();
  private lastProbe: { revision: number; untilMs: number } | undefined;
  private writtenByMs = 0;
  private fromMs: number | undefined;
  private untilMs: number;

  constructor(compress: Encoding['compress'], leases: LeaseLookups, position: Position, untilMs: number) {
    this.compress = compress;
    this.leases = leases;
    this.position = this.start = position;
    this.untilMs = untilMs;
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

  addProbe({ revision, byMs, untilMs }: Probe): void {
    if (this.lastProbe?.revision === revision && this.probes.length > 0) this.lastProbe.untilMs = untilMs;
    else if (this.probes.length < probesMax) {
      const probe = { revision, byMs, untilMs };
      this.probes.push(probe);
      this.lastProbe = probe;
    }
  }

  /** Adds events of the next revision. They count only when the revision is complete. */
  addEvents(events: readonly mvccpb.Event[], isComplete: boolean, arrivalMs: number): void {
    const revision = this.position.revision + 1;
    if (isComplete) this.addTime(revision, arrivalMs);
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

  /** Returns all complete revisions since the last call. */
  async cut(): Promise<Cut> {
    this.writeProbesBefore(this.position.revision + 1);
    const { records, start, position: end, untilMs, fromMs = untilMs } = this;
    for (const lease of this.leases.take()) records.lease(lease);
    this.records = new RecordWriter(this.compress);
    this.start = end;
    this.writtenByMs = 0;
    this.fromMs = undefined;
    return { start, end, fromMs, untilMs, blocks: await records.finish() };
  }

  private writerFor(isComplete: boolean): RecordWriter {
    if (!isComplete) this.part ??= new RecordWriter(this.compress);
    return this.part ?? this.records;
  }

  /** While the target is away the watch pauses, and a probe then knows a better time than the arrival. */
  private addTime(revision: number, arrivalMs: number): void {
    this.writeProbesBefore(revision);
    const byMs = Math.min(arrivalMs, this.probes.peek()?.byMs ?? Infinity);
    if (byMs !== this.writtenByMs) this.records.time(byMs);
    this.writtenByMs = byMs;
  }

  private writeProbesBefore(revision: number): void {
    while ((this.probes.peek()?.revision ?? Infinity) < revision) {
      const probe = this.probes.shift() as Probe;
      this.records.probe(probe);
      this.fromMs ??= probe.byMs;
      this.untilMs = probe.untilMs;
    }
  }
}
