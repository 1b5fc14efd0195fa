import { type Clock, CodedError, type Logger } from '@quorate/base';
import type { Database, DatabaseDeps, DatabaseOptions } from '@quorate/bbolt';
import { replaceFile } from '../datadir/replace-file.ts';
import type { BackendErrorCode } from './backend.ts';
import type { BackendMetrics } from './backend-metrics.ts';
import { openCompactCopy } from './compact-copy.ts';
import { databaseSizeFields } from './database-size-fields.ts';
import { Deferred } from './deferred.ts';

/** Describes the part of the backend that a defragmentation uses. */
export interface DefragmentationHost {
  database(): Database;
  commit(): Promise<void>;
  isCommitting(): boolean;
  /** Resolves when the running commit has ended. */
  whenCommitted(): Promise<void>;
  resumeCommits(): void;
  /** Throws if the backend has failed or is closed. */
  checkWritable(): void;
  markReplaced(): Promise<void>;
  switchTo(database: Database): void;
  /** Stops the backend and returns the error for callers. */
  fail(error: unknown): Error;
}

interface DefragmenterDeps {
  readonly database: DatabaseDeps;
  readonly logger: Logger;
  readonly metrics: BackendMetrics;
  readonly host: DefragmentationHost;
}

/** Replaces the file of a backend with a copy that has no free pages. Writes collect in the backend's batch meanwhile. */
export class Defragmenter {
  /** Resolves when the running defragmentation has ended. The backend must not start a commit until then. */
  running: Promise<void> | undefined;
  /** It is true after {@link retire}: another database is about to get the name of the file. */
  isRetired = false;
  private readonly databaseDeps: DatabaseDeps;
  private readonly clock: Clock;
  private readonly logger: Logger;
  private readonly metrics: BackendMetrics;
  private readonly host: DefragmentationHost;
  private readonly path: string;
  private readonly options: DatabaseOptions;

  constructor(deps: DefragmenterDeps, path: string, options: DatabaseOptions) {
    this.databaseDeps = deps.database;
    this.clock = deps.database.clock;
    this.logger = deps.logger;
    this.metrics = deps.metrics;
    this.host = deps.host;
    this.path = path;
    this.options = options;
  }

  async run(): Promise<void> {
    const done = new Deferred();
    const startMs = this.clock.nowMs();
    await this.host.commit();
    // Another defragmentation may have started during the commit. Of two at once, each would lose the commits made to the other's file.
    while (this.running !== undefined) {
      await this.running;
      await this.host.commit();
    }
    if (this.isRetired) throw new CodedError<BackendErrorCode>('backend/closed', `${this.path} is being replaced`);
    this.running = done.promise;
    this.metrics.defragmentInflight.set(1);
    try {
      while (this.host.isCommitting()) await this.host.whenCommitted();
      this.host.checkWritable();
      await this.replaceFile();
      this.metrics.defragmentSeconds.observe((this.clock.nowMs() - startMs) / 1000);
    } finally {
      this.metrics.defragmentInflight.set(0);
      this.running = undefined;
      done.resolve();
      this.host.resumeCommits();
    }
  }

  /** Rejects further defragmentations and waits for the running one. */
  async retire(): Promise<void> {
    this.isRetired = true;
    while (this.running !== undefined) await this.running;
  }

  private async replaceFile(): Promise<void> {
    const old = this.host.database();
    const startMs = this.clock.nowMs();
    const before = { bytes: old.sizeBytes, inUseBytes: old.stats().inUseBytes };
    this.logger.info('defragmenting', { path: this.path, ...databaseSizeFields(before) });
    const compacted = await openCompactCopy(this.databaseDeps, old, this.path, this.options);
    try {
      await replaceFile(this.databaseDeps.disk, compacted.path, this.path);
    } catch (error) {
      // It is unknown which of the two files has the name after a crash.
      const failure = this.host.fail(error);
      await compacted.close();
      throw failure;
    }
    await this.host.markReplaced();
    this.host.switchTo(compacted);
    old
      .closeAfterReads()
      .catch((error) => this.logger.warn('failed to close the file before defragmentation', { error: String(error) }));
    const after = { bytes: compacted.sizeBytes, inUseBytes: compacted.stats().inUseBytes };
    this.logger.info('finished defragmenting directory', {
      path: this.path,
      'current-db-size-bytes-diff': after.bytes - before.bytes,
      'current-db-size-in-use-bytes-diff': after.inUseBytes - before.inUseBytes,
      ...databaseSizeFields(after),
      took: `${(this.clock.nowMs() - startMs).toFixed(1)}ms`,
    });
  }
}
