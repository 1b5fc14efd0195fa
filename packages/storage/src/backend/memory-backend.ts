import { assert, type Clock, CodedError, Deferred, type Disk, latin1FromBytes, type MaybeSplit } from '@quorate/base';
import type {
  Backend,
  BackendErrorCode,
  BackendSnapshot,
  BackendView,
  PairVisitor,
  RevisionVisitor,
  ShrinkResult,
} from './backend.ts';
import { hashBackend } from './backend-hash.ts';
import { type BucketId, BucketId as Id, type PlainBucketId } from './bucket-id.ts';
import { MemoryContent } from './memory-content.ts';
import { imageOf, loadInto } from './memory-image.ts';
import { revisionCode } from './revision-run.ts';

export interface MemoryBackendDeps {
  readonly clock: Clock;
}

/**
 * Creates a backend without a file. Nothing is durable; everything else is as in the backend over bbolt, whose tests
 * compare both.
 */
export function createMemoryBackend(deps: MemoryBackendDeps): Backend {
  return new MemoryBackend(deps);
}

/** Creates the same backend with the content of a store's file. @throws CodedError of the database and of the disk */
export async function loadMemoryBackend(deps: MemoryBackendDeps, disk: Disk, path: string): Promise<Backend> {
  const backend = new MemoryBackend(deps);
  await backend.load(disk, path);
  return backend;
}

class MemoryBackend implements Backend {
  private readonly clock: Clock;
  private content = new MemoryContent();
  private closed = false;
  /** It is set between {@link holdBatch} and {@link releaseBatch}: the content includes a part of an entry. */
  private batchReleased: Deferred | undefined;
  consistentIndex = 0;
  consistentTerm = 0;

  constructor(deps: MemoryBackendDeps) {
    this.clock = deps.clock;
  }

  async load(disk: Disk, path: string): Promise<void> {
    const { consistentIndex, consistentTerm } = await loadInto(this.content, this.clock, disk, path);
    this.consistentIndex = consistentIndex;
    this.consistentTerm = consistentTerm;
  }

  put(bucket: PlainBucketId, key: Uint8Array, value: Uint8Array): void {
    assert((bucket as BucketId) !== Id.key, 'bucket key is written by revision');
    assert(key.length > 0, 'empty key');
    this.openContent().put(bucket, key, value);
  }

  delete(bucket: PlainBucketId, key: Uint8Array): void {
    this.openContent().bucket(bucket).delete(latin1FromBytes(key));
  }

  get(bucket: PlainBucketId, key: Uint8Array): Uint8Array | undefined {
    return this.openContent().get(bucket, key);
  }

  range(
    bucket: PlainBucketId,
    start: Uint8Array,
    end: Uint8Array | undefined,
    limit: number,
    visit: PairVisitor,
  ): void {
    this.openContent().range(bucket, start, end, limit, visit);
  }

  putRevision(main: number, sub: number, tombstone: boolean, value: MaybeSplit): void {
    this.openContent().revisions.put(main, revisionCode(sub, tombstone), value);
  }

  getRevision(main: number, sub: number, tombstone = false): Uint8Array | undefined {
    return this.openContent().getRevision(main, sub, tombstone);
  }

  deleteRevision(main: number, sub: number, tombstone: boolean): void {
    const { revisions } = this.openContent();
    revisions.remove(main, revisionCode(sub, tombstone));
    if (revisions.holes > 1024 && revisions.holes > revisions.live) revisions.removeHoles();
  }

  scanRevisions(fromMain: number, fromSub: number, toMain: number, visit: RevisionVisitor): void {
    this.rangeRevisions(fromMain, fromSub, toMain, visit);
  }

  rangeRevisions(fromMain: number, fromSub: number, toMain: number, visit: RevisionVisitor): void {
    this.openContent().rangeRevisions(fromMain, fromSub, toMain, visit);
  }

  setConsistentIndex(index: number, term: number): void {
    this.consistentIndex = index;
    this.consistentTerm = term;
  }

  followLog(): void {}

  holdBatch(): void {
    this.batchReleased ??= new Deferred();
  }

  releaseBatch(): void {
    this.batchReleased?.resolve();
    this.batchReleased = undefined;
  }

  async commit(): Promise<void> {
    this.openContent();
    while (this.batchReleased !== undefined) await this.batchReleased.promise;
  }

  pendingBytes(): number {
    return 0;
  }

  whenBelow(): undefined {
    return undefined;
  }

  size(): number {
    return this.openContent().revisions.valueBytes + this.content.revisions.live * 32;
  }

  sizeInUse(): number {
    return this.size();
  }

  openReads(): number {
    return 0;
  }

  async hash(): Promise<number> {
    await this.commit();
    return hashBackend(this.clock, this.openContent().clone());
  }

  async openView(): Promise<BackendView> {
    await this.commit();
    const { consistentIndex, consistentTerm } = this;
    return Object.assign(this.openContent().clone(), { consistentIndex, consistentTerm, close() {} });
  }

  async snapshot(): Promise<BackendSnapshot> {
    await this.commit();
    return await imageOf(this.clock, this.openContent().clone(), this.consistentIndex, this.consistentTerm);
  }

  async defragment(): Promise<void> {
    this.openContent().revisions.removeHoles();
  }

  async shrink(): Promise<ShrinkResult> {
    const bytes = this.closed ? 0 : this.size();
    return { bytesBefore: bytes, bytesAfter: bytes };
  }

  async retire(): Promise<void> {}

  abandon(): void {}

  async close(): Promise<void> {
    this.closed = true;
    this.content = new MemoryContent();
  }

  private openContent(): MemoryContent {
    if (this.closed) throw new CodedError<BackendErrorCode>('backend/closed', 'the backend is closed');
    return this.content;
  }
}
