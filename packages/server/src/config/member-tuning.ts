import type { WatchHubOptions } from '@quorate/state-machine';

/**
 * Replaces sizes and times that have no flag. Simulations and tests set them, because their runs are small and short.
 */
export interface MemberTuning {
  readonly walShape?: { readonly segmentBytes: number; readonly preallocation?: 'sparse' | 'zeros' };
  /** The member compacts the log in memory after this number of applied entries. */
  readonly compactEveryEntries?: number;
  /** The member shrinks the database only if that frees at least this number of bytes. */
  readonly shrinkSlackBytes?: number;
  /** The age of the older checkpoint. */
  readonly checkpointAgeMs?: number | undefined;
  /** The time between two searches for old files. */
  readonly purgeEveryMs?: number | undefined;
  readonly caches?: { readonly pageCacheBytes: number; readonly recordCacheSlots: number } | undefined;
  /** The least size of the window of proposals. */
  readonly windowBytesMin?: number | undefined;
  readonly watchLimits?: WatchHubOptions | undefined;
}
