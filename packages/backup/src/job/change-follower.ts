import { etcdserverpb, mvccpb, services } from '@quorate/api';
import { CodedError, crc32c } from '@quorate/base';
import { addChecksum } from '../format/records.ts';
import type { ClusterHead, ClusterReads } from './cluster-reads.ts';
import { type JobDeps, wallMsOf } from './contract.ts';
import type { TimelineWriter } from './timeline-writer.ts';

const { Watch } = services.Watch.methods;
const allKeys = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

const reasons = {
  other: 'the endpoints belong to another cluster',
  restored: 'the cluster was restored, or has lost changes',
  compacted: 'the cluster was compacted or restored, and lacks the changes after the last saved revision',
  unproven: 'the cluster cannot show that it has the saved history',
} as const;

/** The cluster does not continue the timeline. */
export const timelineEnd = (reason: keyof typeof reasons): CodedError =>
  new CodedError('backup/timeline-end', reasons[reason]);

const revisionOf = (event: mvccpb.Event | undefined): number => event?.kv?.modRevision ?? 0;

/**
 * Passes the events of one watch to a timeline. A restored cluster has the same id and uses the same revisions for other changes. So the
 * watch begins with the last saved revision, which must be the same. The client's own watch would continue without this check.
 */
export class ChangeFollower {
  /** The cluster has shown that it continues the timeline. */
  isProven: boolean;
  /** The time of the last response, or of the end of the last pause. It is Infinity during a pause. */
  activeMs: number;
  private readonly deps: JobDeps & { readonly reads: ClusterReads };
  private readonly writer: TimelineWriter;
  private readonly firstRevision: number;
  private firstSum = 0;
  /** The revision whose events may continue in the next response, or 0. */
  private openRevision = 0;

  /** @param isNew the timeline begins with this watch */
  constructor(deps: ChangeFollower['deps'], writer: TimelineWriter, isNew: boolean) {
    this.deps = deps;
    this.writer = writer;
    this.isProven = isNew;
    this.activeMs = deps.clock.nowMs();
    this.firstRevision = writer.builder.position.revision;
  }

  /** Reads the state of the cluster. @throws CodedError backup/timeline-end */
  async checkHead(): Promise<ClusterHead> {
    const { writer } = this;
    const { revision, raftTerm } = writer.builder.position;
    const known = Math.max(revision, writer.clusterRevision);
    const head = await this.deps.reads.head();
    if (head.clusterId !== writer.clusterId) throw timelineEnd('other');
    if (head.revision < known || head.raftTerm < raftTerm) throw timelineEnd('restored');
    return head;
  }

  /** Runs until the watch fails. @throws CodedError backup/timeline-end, and the errors of the client */
  async run(signal: AbortSignal, onProven: () => void): Promise<never> {
    const { client, clock, reads } = this.deps;
    const { writer } = this;
    if (!this.isProven && writer.builder.position.lastSum === undefined) throw timelineEnd('unproven');
    const losesDeletes = await reads.losesDeletes();
    const startRevision = this.firstRevision;
    const createRequest = etcdserverpb.WatchCreateRequest.create({ ...allKeys, startRevision, fragment: true });
    try {
      for await (const response of client.stream(Watch, Watch.request.create({ createRequest }), {
        signal,
        needsLeader: true,
      })) {
        const { header, events, compactRevision, canceled, cancelReason, fragment } = response;
        if (compactRevision > 0) throw timelineEnd('compacted');
        if (canceled) throw new Error(`the cluster has cancelled the watch: ${cancelReason}`);
        const first = revisionOf(events[0]);
        const isHistory = first > startRevision && first < (header?.revision ?? 0);
        if (losesDeletes && isHistory && (await reads.isCompacted(first - 1))) throw timelineEnd('compacted');
        const { isProven } = this;
        this.addResponse(events, fragment);
        if (this.isProven !== isProven) onProven();
        this.activeMs = Infinity;
        await writer.whenReady();
        this.activeMs = clock.nowMs();
      }
    } finally {
      writer.builder.dropPart();
    }
    throw new Error('the cluster has ended the watch');
  }

  private addResponse(events: readonly mvccpb.Event[], hasMore: boolean): void {
    const arrivalMs = wallMsOf(this.deps.clock);
    // A fragment may have ended exactly with its revision.
    if (this.openRevision !== 0 && this.openRevision !== revisionOf(events[0]) && events.length > 0) {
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
    if (revision === this.firstRevision) this.compareFirst(events, isComplete);
    else if (!this.isProven) throw timelineEnd('unproven');
    // Every revision changes a key, except the one that a restore adds.
    else if (revision !== builder.position.revision + 1) throw timelineEnd('compacted');
    else builder.addEvents(events, isComplete, arrivalMs);
  }

  private compareFirst(events: readonly mvccpb.Event[], isComplete: boolean): void {
    const { builder } = this.writer;
    for (const { kv } of events) {
      this.firstSum = addChecksum(this.firstSum, crc32c(0, mvccpb.KeyValue.encode(kv as mvccpb.KeyValue)));
    }
    if (!isComplete) return;
    if (!this.isProven && this.firstSum !== builder.position.lastSum) throw timelineEnd('restored');
    builder.position = { ...builder.position, lastSum: this.firstSum };
    this.isProven = true;
  }
}
