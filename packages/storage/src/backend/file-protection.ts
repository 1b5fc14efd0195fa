import { crc32c, emptyBytes } from '@quorate/base';
import type { CommitMark, Database, KeepOptions, ScrubStep, Slice } from '@quorate/bbolt';
import type { Protection } from './backend.ts';
import { BucketId, bucketNameBytes } from './bucket-id.ts';

interface FileProtectionDeps {
  readonly database: () => Database;
  /** Begins a commit, even if nothing has changed. */
  readonly forceCommit: () => void;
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

  start(keep: KeepOptions): void {
    this.keep = keep;
    this.fileChanged();
  }

  /** Call it when another file has replaced the database. */
  fileChanged(): void {
    if (this.keep !== undefined && !this.deps.database().saveChecksums(this.path, this.keep)) this.deps.forceCommit();
  }

  scrub(fromId?: number): Promise<ScrubStep> {
    return this.deps.database().scrub(fromId);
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

/**
 * Reads all pages except those of bucket `key`, which a member reads when it loads its keys. So a start finds all
 * damage.
 * @throws CodedError bbolt/corrupt
 */
export async function readPlainBuckets(database: Database, slice: Slice): Promise<void> {
  const transaction = database.beginRead();
  try {
    for (const name of bucketNameBytes.filter((_, id) => id !== BucketId.key)) {
      const cursor = transaction.scan(name)?.cursor();
      for (let found = cursor?.first(); found; found = cursor?.next()) if (slice.spent()) await slice.rest();
    }
  } finally {
    transaction.close();
  }
}
