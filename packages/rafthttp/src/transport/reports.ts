import type { Clock } from '@quorate/base';
import type { RaftPeerSource } from '../peer-source.ts';

/**
 * Reports about peers for raft. They are delivered in a later turn, because the raft node may be sending messages when
 * they are created. If a whole batch cannot be sent to a peer, there is only one report.
 */
export class Reports {
  private readonly clock: Clock;
  private readonly source: RaftPeerSource;
  private readonly unreachable = new Set<bigint>();
  private snapshots: { readonly id: bigint; readonly status: 'finished' | 'failed' }[] = [];
  private isScheduled = false;
  private isStopped = false;

  constructor(clock: Clock, source: RaftPeerSource) {
    this.clock = clock;
    this.source = source;
  }

  reportUnreachable(id: bigint): void {
    this.unreachable.add(id);
    this.schedule();
  }

  reportSnapshot(id: bigint, status: 'finished' | 'failed'): void {
    this.snapshots.push({ id, status });
    this.schedule();
  }

  /** Delivers no more reports, since the node of the source may not exist any more. */
  stop(): void {
    this.isStopped = true;
  }

  private schedule(): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    this.clock.defer(() => this.deliver());
  }

  private deliver(): void {
    this.isScheduled = false;
    if (this.isStopped) return;
    const unreachable = [...this.unreachable];
    const { snapshots } = this;
    this.unreachable.clear();
    this.snapshots = [];
    for (const id of unreachable) this.source.reportUnreachable(id);
    for (const { id, status } of snapshots) this.source.reportSnapshot(id, status);
  }
}
