export interface WatchHubOptions {
  /**
   * A response of at least this size is fragmented if the watcher requested fragments. It is max-request-bytes + 512
   * KiB.
   */
  readonly fragmentBytes?: number;
  /** A stream sends progress notifications at this interval, plus a random part of up to a tenth. */
  readonly progressIntervalMs?: number;
  /**
   * One slice reads and dispatches at most this many changes. The limit ends the slice in a simulation, where the clock
   * does not advance.
   */
  readonly changesPerSliceMax?: number;
  /**
   * A revision with more changes is long: catch-up reads and encodes it in steps of this size. As in etcd, each watcher
   * still receives the whole revision in one response.
   */
  readonly changesPerStepMax?: number;
  /** One response of catch-up has at most this many revisions. */
  readonly revisionsPerBatchMax?: number;
  /**
   * Limits the key-values, including previous ones, in a response of catch-up that has more than one revision. Each
   * stream may queue one response even if its client does not read, so this limits the memory of many such streams.
   */
  readonly batchBytesMax?: number;
  /**
   * A watcher that lacks at most this many revisions is near. It may join any scan that is at most that far behind it.
   */
  readonly nearRevisions?: number;
  /** Limits the responses of catch-up that all streams together hold while their outputs are full. */
  readonly heldBytesMax?: number;
  /** Watchers share an encoded revision up to this size. Each of them reads a larger one while it is sent. */
  readonly revisionBytesMax?: number;
  /** If all watchers together need more memory, a stream that has several watchers gets no further one. */
  readonly watcherBytesMax?: number;
}
