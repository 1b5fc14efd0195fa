import { etcdserverpb, GrpcStatus, mvccpb } from '@quorate/api';
import { crc32c, nextTurn } from '@quorate/base';
import type { EtcdError } from '@quorate/client';
import { addChecksum } from '../format/records.ts';
import { type ClusterCheck, timelineEnd } from './cluster-check.ts';
import type { ClusterReads } from './cluster-reads.ts';
import { type JobDeps, wallMsOf } from './contract.ts';
import type { TimelineWriter } from './timeline-writer.ts';
import { lazyWatch, slicesOf } from './watch-responses.ts';

const allKeys = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

/** This many revisions fit into memory together, also with the largest values. */
const nearRevisions = 16;
const responseBytesMax = 16 * 1024 * 1024;
/** The work of etcd for a fragment grows with the square of its events. */
const fragmentEventsMax = 3_000;
/** The watch ends when the builder is full for this time. */
const roomMs = 500;

interface WatchSettings {
  readonly signal: AbortSignal;
  readonly onProven: () => void;
  readonly losesDeletes: boolean;
  readonly fragment: boolean;
}

const revisionOf = (event: mvccpb.Event | undefined): number => event?.kv?.modRevision ?? 0;

/**
 * Passes the events of the cluster to a timeline. A restored cluster has the same id and uses the same revisions for other changes. So each
 * watch begins with the last saved revision, which must be the same. The client's own watch would continue without this check.
 */
export class ChangeFollower {
  /** The cluster has shown that it continues the timeline. */
  isProven: boolean;
  /** The time of the last response, or of the end of the last pause. It is Infinity during a pause. */
  activeMs: number;
  private readonly deps: JobDeps & { readonly reads: ClusterReads; readonly check: ClusterCheck };
  private readonly writer: TimelineWriter;
  /** The revision with which the watch begins. */
  private first = { revision: 0, sum: 0, isChecked: false };
  /** The revision whose events may continue in the next response, or 0. */
  private openRevision = 0;

  /** @param isNew the timeline begins with this watch */
  constructor(deps: ChangeFollower['deps'], writer: TimelineWriter, isNew: boolean) {
    this.deps = deps;
    this.writer = writer;
    this.isProven = isNew;
    this.activeMs = deps.clock.nowMs();
  }

  /** Runs until the watch fails. @throws CodedError backup/timeline-end, and the errors of the client */
  async run(signal: AbortSignal, onProven: () => void): Promise<never> {
    const { writer } = this;
    const { revision, lastSum } = writer.builder.position;
    if (!this.isProven && lastSum === undefined) throw timelineEnd('unproven');
    const losesDeletes = await this.deps.reads.losesDeletes();
    for (let fragment = this.deps.check.headRevision - revision > nearRevisions; ; ) {
      try {
        fragment = await this.watch({ signal, onProven, losesDeletes, fragment });
      } catch (error) {
        if (fragment || (error as EtcdError).code !== GrpcStatus.ResourceExhausted) throw error;
        fragment = true;
      } finally {
        writer.builder.dropPart();
      }
      this.activeMs = Infinity;
      await writer.whenRoom(Infinity);
      this.activeMs = this.deps.clock.nowMs();
    }
  }

  /**
   * Follows one watch. Without fragments etcd sends a thousand old revisions in one response, whatever their size. But it needs seconds
   * for each fragment of small events, such as those of a large delete. So the job asks for fragments only while it is behind.
   * @returns whether the next watch needs fragments
   */
  private async watch({ signal, onProven, losesDeletes, fragment }: WatchSettings): Promise<boolean> {
    const { client, clock, reads } = this.deps;
    const { builder } = this.writer;
    const { revision: startRevision, lastSum } = builder.position;
    this.first = { revision: startRevision, sum: 0, isChecked: lastSum === undefined };
    this.openRevision = 0;
    const createRequest = etcdserverpb.WatchCreateRequest.create({ ...allKeys, startRevision, fragment });
    const request = lazyWatch.request.create({ createRequest });
    for await (const response of client.stream(lazyWatch, request, { signal, needsLeader: true })) {
      if (response.compactRevision > 0) throw timelineEnd('compacted');
      if (response.canceled) throw new Error(`the cluster has cancelled the watch: ${response.cancelReason}`);
      const newest = response.header?.revision ?? 0;
      const before = builder.position.revision;
      const isHistory = response.eventCount > 0 && before + 1 < newest;
      if (losesDeletes && isHistory && (await reads.isCompacted(before))) throw timelineEnd('compacted');
      const arrivalMs = wallMsOf(clock);
      for (const { events, isLast } of slicesOf(response)) {
        this.addResponse(events, response.fragment || !isLast, arrivalMs);
        await (isLast ? builder.compressed() : Promise.all([builder.compressed(), nextTurn(clock)]));
        this.activeMs = clock.nowMs();
      }
      if (this.first.isChecked && !this.isProven) {
        this.isProven = true;
        onProven();
      }
      // A watch that waits for the target would fall behind.
      if (!(await this.writer.whenRoom(roomMs))) return true;
      const { revision } = builder.position;
      if (
        fragment &&
        (response.fragment ? response.eventCount > fragmentEventsMax : revision >= newest && revision > before)
      )
        return false;
      if (!fragment && response.bytes.length > responseBytesMax && revision - before > nearRevisions) return true;
    }
    throw new Error('the cluster has ended the watch');
  }

  private addResponse(events: readonly mvccpb.Event[], hasMore: boolean, arrivalMs: number): void {
    // A fragment may have ended exactly with its revision.
    if (this.openRevision !== 0 && this.openRevision !== revisionOf(events[0])) {
      this.addEvents(this.openRevision, [], true, arrivalMs);
    }
    for (let start = 0, end = 0; start < events.length; start = end) {
      const revision = revisionOf(events[start]);
      while (revisionOf(events[end]) === revision) end++;
      this.addEvents(revision, events.slice(start, end), end < events.length || !hasMore, arrivalMs);
    }
  }

  private addEvents(revision: number, events: readonly mvccpb.Event[], isComplete: boolean, arrivalMs: number): void {
    const { builder } = this.writer;
    this.openRevision = isComplete ? 0 : revision;
    if (revision === this.first.revision) this.compareFirst(events, isComplete);
    else if (!this.first.isChecked) throw timelineEnd('unproven');
    // Every revision changes a key, except the one that a restore adds.
    else if (revision !== builder.position.revision + 1) throw timelineEnd('compacted');
    else builder.addEvents(events, isComplete, arrivalMs);
  }

  private compareFirst(events: readonly mvccpb.Event[], isComplete: boolean): void {
    const { first } = this;
    const { builder } = this.writer;
    for (const { kv } of events) {
      first.sum = addChecksum(first.sum, crc32c(0, mvccpb.KeyValue.encode(kv as mvccpb.KeyValue)));
    }
    if (!isComplete) return;
    if (!first.isChecked && first.sum !== builder.position.lastSum) throw timelineEnd('restored');
    builder.position = { ...builder.position, lastSum: first.sum };
    first.isChecked = true;
  }
}
