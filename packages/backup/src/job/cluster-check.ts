import { CodedError } from '@quorate/base';
import type { ClusterHead, ClusterReads } from './cluster-reads.ts';
import type { TimelineWriter } from './timeline-writer.ts';

const reasons = {
  other: 'the endpoints belong to another cluster',
  restored: 'the cluster was restored, or has lost changes',
  compacted: 'the cluster was compacted or restored, and lacks the changes after the last saved revision',
  unproven: 'the cluster cannot show that it has the saved history',
} as const;

/** The cluster does not continue the timeline. */
export const timelineEnd = (reason: keyof typeof reasons): CodedError =>
  new CodedError('backup/timeline-end', reasons[reason]);

/** Compares the id, the revision, the term and the raft index of the cluster with those that a timeline has saved. */
export class ClusterCheck {
  /** The revision of the cluster at the last check. */
  headRevision = 0;
  private readonly reads: ClusterReads;
  private readonly writer: TimelineWriter;

  constructor(reads: ClusterReads, writer: TimelineWriter) {
    this.reads = reads;
    this.writer = writer;
  }

  /** Reads the state of the cluster. @throws CodedError backup/timeline-end */
  async checkHead(): Promise<ClusterHead> {
    const { writer } = this;
    const { revision, raftTerm } = writer.builder.position;
    const known = Math.max(revision, writer.clusterRevision);
    const head = await this.reads.head();
    if (head.clusterId !== writer.clusterId) throw timelineEnd('other');
    if (head.revision < known || head.raftTerm < raftTerm) throw timelineEnd('restored');
    this.headRevision = head.revision;
    return head;
  }

  /** Does what {@link checkHead} does, and notes how far the raft index is ahead of the revision. */
  async noteIndex(): Promise<ClusterHead> {
    const { builder } = this.writer;
    const appliedIndex = await this.reads.appliedIndex();
    const head = await this.checkHead();
    const indexLead = Math.max(appliedIndex - head.revision, builder.position.indexLead ?? -Infinity);
    builder.position = { ...builder.position, indexLead };
    return head;
  }

  /** A restore begins a new raft log. This shows it even if the cluster has repeated the last saved change. */
  async checkIndex(): Promise<void> {
    const { revision } = await this.checkHead();
    const { indexLead = -Infinity } = this.writer.builder.position;
    if ((await this.reads.raftIndex()) - revision < indexLead) throw timelineEnd('restored');
  }
}
