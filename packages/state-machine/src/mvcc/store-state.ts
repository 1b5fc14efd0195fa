import type { Clock, Logger, SliceScheduler } from '@quorate/base';
import type { Backend } from '@quorate/storage';
import type { CompactionHashes } from './compaction-hashes.ts';
import type { KeyIndex } from './key-index/index.ts';
import type { KeyValueEncoder, KeyValueFields } from './key-value.ts';
import type { PageCounts } from './page-counts.ts';
import type { Pins } from './pins.ts';
import type { StoreMetrics } from './store-metrics.ts';
import type { SupersededRecords } from './superseded-records.ts';

/** Describes the part of `MvccStore` that ranges, hashes and compactions use. */
export interface StoreState {
  readonly backend: Backend;
  readonly clock: Clock;
  readonly slices: SliceScheduler;
  readonly logger: Logger;
  readonly index: KeyIndex;
  readonly metrics: StoreMetrics;
  readonly compactionHashes: CompactionHashes;
  /** With more keys, a compaction keeps no digests. */
  readonly digestsMax: number;
  readonly pageCounts: PageCounts;
  readonly encoder: KeyValueEncoder;
  readonly fields: KeyValueFields;
  readonly pins: Pins;
  readonly superseded: SupersededRecords;
  readonly sortedBytesMax: number;
  readonly isSuspended: boolean;
  readonly currentRevision: number;
  readonly compactRevision: number;
  readonly readRevision: number;
  readonly onKeyRemoved: (id: number) => void;
  metadataOf(id: number, main: number, sub: number): KeyMetadata;
  record(main: number, sub: number): Uint8Array;
}

/** Holds the create revision and the version of a key at one of its revisions. */
export interface KeyMetadata {
  readonly create: number;
  readonly version: number;
}
