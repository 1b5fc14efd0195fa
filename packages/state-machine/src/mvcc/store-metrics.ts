import { type Counter, exponentialBounds, type Gauge, type Histogram, type Metrics } from '@quorate/base';

const pauseBuckets = exponentialBounds(1, 2, 13);

/**
 * Holds the metrics of the store, under the names that etcd uses. The revisions and the number of keys are not here,
 * because a scrape reads them from the store.
 */
export class StoreMetrics {
  readonly ranges: Counter;
  readonly puts: Counter;
  readonly deletes: Counter;
  /** Counts transactions with more than one operation. */
  readonly txns: Counter;
  readonly hashSeconds: Histogram;
  readonly indexCompactionMs: Histogram;
  readonly compactionBatchMs: Histogram;
  readonly compactionMs: Histogram;
  readonly lastCompaction: Gauge;
  readonly compactedRevisions: Counter;
  private readonly putBytes: Gauge;
  /** The bytes of all keys and values that this store has put. */
  putBytesTotal = 0;

  constructor(metrics: Metrics) {
    this.ranges = metrics.counter('etcd_mvcc_range_total', 'Ranges executed');
    this.puts = metrics.counter('etcd_mvcc_put_total', 'Puts executed');
    this.deletes = metrics.counter('etcd_mvcc_delete_total', 'Delete-range calls executed');
    this.txns = metrics.counter('etcd_mvcc_txn_total', 'Transactions with more than one operation');
    this.hashSeconds = metrics.histogram(
      'etcd_mvcc_hash_rev_duration_seconds',
      'Time to hash the keys up to a revision',
      exponentialBounds(0.01, 2, 15),
    );
    this.indexCompactionMs = metrics.histogram(
      'etcd_debugging_mvcc_index_compaction_pause_duration_milliseconds',
      'Time to compact the index of the keys',
      [0.5, ...pauseBuckets],
    );
    this.compactionBatchMs = metrics.histogram(
      'etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds',
      'Duration of one batch of a database compaction',
      pauseBuckets,
    );
    this.compactionMs = metrics.histogram(
      'etcd_debugging_mvcc_db_compaction_total_duration_milliseconds',
      'Duration of a whole database compaction',
      exponentialBounds(100, 2, 14),
    );
    this.lastCompaction = metrics.gauge(
      'etcd_debugging_mvcc_db_compaction_last',
      'Unix time of the last backend compaction',
    );
    this.compactedRevisions = metrics.counter(
      'etcd_debugging_mvcc_db_compaction_keys_total',
      'Revisions removed by compaction',
    );
    this.putBytes = metrics.gauge('etcd_debugging_mvcc_total_put_size_in_bytes', 'Size of written keys and values');
  }

  countPut(bytes: number): void {
    this.puts.add(1);
    this.putBytesTotal += bytes;
    this.putBytes.set(this.putBytesTotal);
  }
}
