import { type Clock, CodedError, Deferred, type Logger } from '@quorate/base';
import type { DatabaseDeps, DatabaseOptions } from '@quorate/bbolt';
import { replaceFile } from '../datadir/replace-file.ts';
import type { BackendErrorCode } from './backend.ts';
import type { BackendHost } from './backend-host.ts';
import type { BackendMetrics } from './backend-metrics.ts';
import { CompactCopy } from './compact-copy.ts';
import { databaseSizeFields } from './database-size-fields.ts';

/**
 * Commits pause after a round that has copied no more than this: the next round is then as short as an ordinary commit.
 */
const shortRoundBytes = 4 * 1024 * 1024;
/** Commits also pause after this many rounds, and after a round that was no shorter than the one before. */
const roundsMax = 10;

interface DefragmenterDeps {
  readonly database: DatabaseDeps;
  readonly logger: Logger;
  readonly metrics: BackendMetrics;
  readonly host: BackendHost;
}

/**
 * Replaces the file of a backend with a copy that has no free pages. Commits continue during the copy, and rounds copy
 * what they have changed. Commits pause only for the last round and the rename.
 */
export class Defragmenter {
  /** Resolves when the running defragmentation has ended. */
  running: Promise<void> | undefined;
  /** It is true after {@link retire}: another database is about to get the name of the file. */
  isRetired = false;
  private readonly databaseDeps: DatabaseDeps;
  private readonly clock: Clock;
  private readonly logger: Logger;
  private readonly metrics: BackendMetrics;
  private readonly host: BackendHost;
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
    // Another defragmentation may have started during the commit. Of two at once, each would lose the commits made to
    // the other's file.
    while (this.running !== undefined) {
      await this.running;
      await this.host.commit();
    }
    if (this.isRetired) throw new CodedError<BackendErrorCode>('backend/closed', `${this.path} is being replaced`);
    this.running = done.promise;
    this.metrics.defragmentInflight.set(1);
    try {
      await this.replaceFile();
      this.metrics.defragmentSeconds.observe((this.clock.nowMs() - startMs) / 1000);
    } finally {
      this.metrics.defragmentInflight.set(0);
      this.running = undefined;
      done.resolve();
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
    const before = { bytes: old.sizeBytes, inUseBytes: old.inUseBytes };
    this.logger.info('defragmenting', { path: this.path, ...databaseSizeFields(before) });
    const copy = await CompactCopy.create(this.databaseDeps, old, this.path, this.options);
    const compacted = copy.database;
    try {
      await this.catchUp(copy);
      await this.host.withCommitsPaused(() => this.switchTo(copy));
    } catch (error) {
      // The first error is the cause, and the next start removes a copy that is left.
      await copy.discard().catch(() => undefined);
      throw error;
    } finally {
      copy.releaseSource();
    }
    old
      .closeAfterReads()
      .catch((error) => this.logger.warn('failed to close the file before defragmentation', { error: String(error) }));
    const after = { bytes: compacted.sizeBytes, inUseBytes: compacted.inUseBytes };
    this.logger.info('finished defragmenting directory', {
      path: this.path,
      'current-db-size-bytes-diff': after.bytes - before.bytes,
      'current-db-size-in-use-bytes-diff': after.inUseBytes - before.inUseBytes,
      ...databaseSizeFields(after),
      took: `${(this.clock.nowMs() - startMs).toFixed(1)}ms`,
    });
  }

  private async catchUp(copy: CompactCopy): Promise<void> {
    let previousBytes = Number.POSITIVE_INFINITY;
    for (let round = 0; round < roundsMax; round++) {
      const bytes = await copy.catchUp();
      if (bytes <= shortRoundBytes || bytes >= previousBytes) return;
      previousBytes = bytes;
    }
  }

  /** Runs while commits pause, so the copy durably has every commit before it gets the name. */
  private async switchTo(copy: CompactCopy): Promise<void> {
    await copy.catchUp();
    await copy.checkNames();
    try {
      await replaceFile(this.databaseDeps.disk, copy.database.path, this.path);
    } catch (error) {
      // It is unknown which of the two files has the name after a crash.
      throw this.host.fail(error);
    }
    await this.host.markReplaced();
    this.host.switchTo(copy.database);
  }
}
