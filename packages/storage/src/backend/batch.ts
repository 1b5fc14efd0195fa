import type { MaybeSplit } from '@quorate/base';
import { bucketNames, type PlainBucketId } from './bucket-id.ts';
import { PackedValues } from './packed-values.ts';
import { RevisionRun, revisionCode } from './revision-run.ts';
import { RevisionSet } from './revision-set.ts';

/** Estimates what an operation costs in memory besides its bytes. */
const operationBytes = 64;

/** A record takes this much space in a page besides its value. */
const recordBytes = 33;

/** Writes that are not yet committed. The value null marks a deleted key. */
export class Batch {
  /** The batch is so large that it does not wait for the batch interval. */
  isUrgent = false;
  readonly revisions = new RevisionRun(new PackedValues());
  readonly deletedRevisions = new RevisionSet();
  readonly plain: readonly Map<string, Uint8Array | null>[] = bucketNames.map(() => new Map());
  operations = 0;
  bytes = 0;
  /** Estimates the space that the new records take in the file. */
  addedBytes = 0;
  /** Holds the consistent index at the time when the batch was closed. */
  consistentIndex = 0;
  consistentTerm = 0;

  put(bucket: PlainBucketId, key: string, value: Uint8Array): void {
    this.count(key.length + value.length);
    if (!this.of(bucket).has(key)) this.addedBytes += value.length + recordBytes;
    this.of(bucket).set(key, value);
  }

  delete(bucket: PlainBucketId, key: string): void {
    this.count(key.length);
    this.of(bucket).set(key, null);
  }

  /** Returns null when the batch deletes the key, and undefined when it does not change it. */
  get(bucket: PlainBucketId, key: string): Uint8Array | null | undefined {
    return this.of(bucket).get(key);
  }

  putRevision(main: number, sub: number, tombstone: boolean, value: MaybeSplit): void {
    this.count(value.length);
    this.addedBytes += value.length + recordBytes;
    const code = revisionCode(sub, tombstone);
    if (this.deletedRevisions.size > 0) this.deletedRevisions.delete(main, code);
    this.revisions.put(main, code, value);
  }

  deleteRevision(main: number, sub: number, tombstone: boolean): void {
    this.count(0);
    const code = revisionCode(sub, tombstone);
    this.revisions.remove(main, code);
    this.deletedRevisions.add(main, code);
  }

  getRevision(main: number, code: number): Uint8Array | null | undefined {
    const value = this.revisions.get(main, code);
    if (value !== undefined) return value;
    return this.deletedRevisions.size > 0 && this.deletedRevisions.has(main, code) ? null : undefined;
  }

  of(bucket: PlainBucketId): Map<string, Uint8Array | null> {
    return this.plain[bucket] as Map<string, Uint8Array | null>;
  }

  private count(bytes: number): void {
    this.operations += 1;
    this.bytes += bytes + operationBytes;
  }
}
