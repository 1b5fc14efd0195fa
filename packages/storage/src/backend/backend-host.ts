import type { Database } from '@quorate/bbolt';

/** Describes the part of the backend that defragmenting and shrinking use. */
export interface BackendHost {
  database(): Database;
  commit(): Promise<void>;
  /**
   * Runs `work` while no batch is being committed and no other such work runs. Writes collect in the current batch
   * meanwhile.
   * @throws CodedError backend/failed, backend/closed
   */
  withCommitsPaused<Result>(work: () => Promise<Result>): Promise<Result>;
  /** Is false when the backend has failed or is closed. */
  isWritable(): boolean;
  markReplaced(): Promise<void>;
  /** Makes the backend read the newest commit of this database, and write to it. */
  switchTo(database: Database): void;
  /** Stops the backend and returns the error for callers. */
  fail(error: unknown): Error;
}
