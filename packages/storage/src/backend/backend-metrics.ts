import { exponentialBounds, type Gauge, type Histogram, type Metrics } from '@quorate/base';
import type { CommitTimes } from '@quorate/bbolt';

/** Records the metrics that etcd has for its backend. */
export class BackendMetrics {
  private readonly commitSeconds: Histogram;
  readonly snapshotSeconds: Histogram;
  readonly defragmentSeconds: Histogram;
  readonly hashSeconds: Histogram;
  readonly defragmentInflight: Gauge;
  private readonly rebalanceSeconds: Histogram;
  private readonly spillSeconds: Histogram;
  private readonly writeSeconds: Histogram;

  constructor(metrics: Metrics) {
    this.commitSeconds = metrics.histogram(
      'etcd_disk_backend_commit_duration_seconds',
      'The latency distributions of commit called by backend.',
      exponentialBounds(0.001, 2, 14),
    );
    const phase = (name: string): Histogram =>
      metrics.histogram(
        `etcd_debugging_disk_backend_commit_${name}_duration_seconds`,
        `The latency distributions of commit.${name} called by bboltdb backend.`,
        exponentialBounds(0.001, 2, 14),
      );
    this.rebalanceSeconds = phase('rebalance');
    this.spillSeconds = phase('spill');
    this.writeSeconds = phase('write');
    this.snapshotSeconds = metrics.histogram(
      'etcd_disk_backend_snapshot_duration_seconds',
      'The latency distribution of backend snapshots.',
      exponentialBounds(0.01, 2, 17),
    );
    this.hashSeconds = metrics.histogram(
      'etcd_mvcc_hash_duration_seconds',
      'The latency distribution of storage hash operation.',
      exponentialBounds(0.01, 2, 15),
    );
    this.defragmentSeconds = metrics.histogram(
      'etcd_disk_backend_defrag_duration_seconds',
      'The latency distribution of backend defragmentation.',
      exponentialBounds(0.1, 2, 13),
    );
    this.defragmentInflight = metrics.gauge(
      'etcd_disk_defrag_inflight',
      'Whether or not defrag is active on the member. 1 means active, 0 means not.',
    );
  }

  /** Alerts take the duration of a commit for that of the disk. The work before the write gives way to requests. */
  committed({ rebalanceMs, spillMs, writeMs }: CommitTimes): void {
    this.commitSeconds.observe(writeMs / 1000);
    this.rebalanceSeconds.observe(rebalanceMs / 1000);
    this.spillSeconds.observe(spillMs / 1000);
    this.writeSeconds.observe(writeMs / 1000);
  }
}
