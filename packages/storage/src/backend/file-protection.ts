import { crc32c, emptyBytes, hasCode, readUint64BE } from '@quorate/base';
import type { CommitMark, Database, Hole, KeepOptions, ScrubStep, Slice } from '@quorate/bbolt';
import type { Protection, RevisionHole } from './backend.ts';
import type { BackendHost } from './backend-host.ts';
import { BucketId, bucketNameBytes } from './bucket-id.ts';

interface FileProtectionDeps extends BackendHost {
  /** Begins a commit, even if nothing has changed. */
  readonly forceCommit: () => void;
}

const keyBucketName = bucketNameBytes[BucketId.key] as Uint8Array;

/** Tells whether a read has failed at a damaged page. The read has changed nothing, and other pages stay readable. */
export const isDamagedPage = (error: unknown): boolean => hasCode(error, 'bbolt/corrupt');

/** Returns the error of a damaged page among the causes of an error. */
export function damagedPageIn(error: unknown): Error | undefined {
  if (!(error instanceof Error)) return undefined;
  return isDamagedPage(error) ? error : damagedPageIn(error.cause);
}

/** Marks each commit of a backend with its last request, and saves the checksums of the backend's current file. */
export class FileProtection implements Protection {
  private readonly deps: FileProtectionDeps;
  private readonly path: string;
  private keep: KeepOptions | undefined;
  private lastMark: CommitMark;
  private request: Uint8Array = emptyBytes;
  private requestIndex = 0;

  constructor(deps: FileProtectionDeps, path: string) {
    this.deps = deps;
    this.path = path;
    this.lastMark = deps.database().marks.last;
  }

  get keptIndex(): number {
    return this.deps.database().marks.oldest.index;
  }

  get mark(): CommitMark {
    return this.deps.database().marks.last;
  }

  get durableIndex(): number {
    return this.deps.database().marks.newestSaved.index;
  }

  get checkpointIndex(): number {
    return this.deps.database().marks.newestCompleted.index;
  }

  start(keep: KeepOptions): void {
    this.keep = keep;
    this.fileChanged();
  }

  /** Call it when another file has replaced the database. */
  fileChanged(): void {
    if (this.keep !== undefined && !this.deps.database().saveChecksums(this.path, this.keep)) this.deps.forceCommit();
  }

  scrub(fromId?: number, skipsDamage?: boolean, restoresBits?: boolean): Promise<ScrubStep> {
    return this.deps.database().scrub(fromId, skipsDamage, restoresBits);
  }

  get damagedPages(): readonly number[] {
    return this.deps.database().damagedPages;
  }

  get mendedCount(): number {
    return this.deps.database().mendedCount;
  }

  holdKeptCommits(isHeld: boolean): void {
    this.deps.database().holdKeptCommits(isHeld);
  }

  async findHoles(): Promise<RevisionHole[]> {
    const database = this.deps.database();
    return (await database.findHoles(keyBucketName)).map((hole) => {
      const [firstMain, firstSub] = revisionOf(hole.firstKey);
      const [nextMain, nextSub] = revisionOf(hole.nextKey);
      return {
        pageId: hole.pageId,
        firstMain,
        lastMain: nextSub === 0 ? nextMain - 1 : nextMain,
        has: (main, sub) => (main - firstMain || sub - firstSub) >= 0 && (main - nextMain || sub - nextSub) < 0,
        drop: () => this.drop(database, hole),
      };
    });
  }

  private async drop(database: Database, hole: Hole): Promise<boolean> {
    const { deps } = this;
    await deps.commit();
    return deps.withCommitsPaused(async () => {
      if (database !== deps.database()) return false;
      const transaction = database.beginWrite();
      try {
        if (transaction.bucket(keyBucketName)?.dropHole(hole) !== true) return false;
        await transaction.commit();
      } catch (error) {
        throw hasCode(error, 'bbolt/failed') ? deps.fail(error) : error;
      } finally {
        transaction.rollback();
      }
      deps.switchTo(database);
      return true;
    });
  }

  requestApplied(index: number, request: Uint8Array): void {
    this.request = request;
    this.requestIndex = index;
  }

  /** Returns the mark for the batch that is being closed. */
  takeMark(): CommitMark {
    if (this.request.length > 0) this.lastMark = { index: this.requestIndex, checksum: crc32c(0, this.request) };
    this.request = emptyBytes;
    return this.lastMark;
  }
}

/** A hole at the root begins with the empty key, and the last hole has no end. */
function revisionOf(key: Uint8Array | undefined): [main: number, sub: number] {
  if (key === undefined) return [Number.POSITIVE_INFINITY, 0];
  return key.length === 0 ? [0, 0] : [readUint64BE(key, 0), readUint64BE(key, 9)];
}

/**
 * Reads all pages except those of bucket `key`, which a member reads when it loads its keys. So a start finds all
 * damage.
 * @throws CodedError bbolt/corrupt
 */
export async function readPlainBuckets(database: Database, slice: Slice): Promise<void> {
  using transaction = database.beginRead();
  for (const name of bucketNameBytes.filter((_, id) => id !== BucketId.key)) {
    const cursor = transaction.scan(name)?.cursor();
    for (let found = cursor?.first(); found; found = cursor?.next()) if (slice.spent()) await slice.rest();
  }
}
