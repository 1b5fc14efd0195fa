import type { RecordDigests } from './record-digests.ts';

/** Describes the hash that a finished compaction stores. The current revision is added when the hash is requested. */
export type CompactionHash = Omit<KeyHashResult, 'currentRevision'>;

/** etcd keeps the same number of hashes. */
const hashesMax = 10;

/**
 * Keeps the hashes of the latest compactions in memory, for the comparison between members. Members that compacted at
 * the same revisions have the same hashes, even when one member lags behind.
 */
export class CompactionHashes {
  /** The hashes are sorted by ascending revision. */
  private readonly hashes: CompactionHash[] = [];
  /** The checksums of the records that the last compaction has kept. */
  digests: RecordDigests | undefined;

  add(hash: CompactionHash): void {
    this.hashes.push(hash);
    this.hashes.sort((a, b) => a.hashRevision - b.hashRevision);
    if (this.hashes.length > hashesMax) this.hashes.shift();
  }

  /** Returns the hashes, newest first. */
  list(): CompactionHash[] {
    return this.hashes.toReversed();
  }

  find(revision: number): CompactionHash | undefined {
    return this.hashes.find((hash) => hash.hashRevision === revision);
  }
}

export interface KeyHashResult {
  readonly hash: number;
  /** Holds the compacted revision when the hash was computed, or -1 before the first compaction. */
  readonly compactRevision: number;
  readonly hashRevision: number;
  /** Holds the revision of the store when the hash was requested. */
  readonly currentRevision: number;
  /**
   * Holds the hash of a member that has the same data, if only one of the two members has compacted at this revision.
   * It is undefined when both hashes are equal.
   *
   * They differ when no key exists at the revision and a delete made it so: as in etcd, only a compaction counts a
   * tombstone at its own revision as a remaining record.
   */
  readonly otherHash?: number;
}
