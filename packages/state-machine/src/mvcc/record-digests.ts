import { joinCrc32c, type Slice } from '@quorate/base';
import type { Backend } from '@quorate/storage';
import type { KeyIndex } from './key-index/index.ts';
import type { LongWork } from './long-work.ts';

interface Store {
  readonly backend: Backend;
  readonly index: KeyIndex;
}

/** The state of {@link RecordDigests.moveTo}. */
interface Move {
  crc: number;
  /** The records of the last chunk that the compaction deletes, and whose pages are not read yet. */
  readonly dropped: [main: number, sub: number][];
  isPrefetched: boolean;
}

/** The numbers of a record. The checksum and the length include its revision key. */
const Field = { main: 0, sub: 1, id: 2, crc: 3, length: 4, count: 5 } as const;
const recordsPerChunk = 256;

/**
 * The checksums of the records that a compaction has kept, in their order. The next compaction gets its hash from them,
 * and reads only the records that are new or that it deletes.
 */
export class RecordDigests {
  /** The revision of the compaction. The records of this revision itself are not included. */
  readonly revision: number;
  private readonly chunks: Float64Array[] = [];
  private count = 0;

  constructor(revision: number) {
    this.revision = revision;
  }

  add(main: number, sub: number, id: number, crc: number, length: number): void {
    const at = (this.count++ % recordsPerChunk) * Field.count;
    if (at === 0) this.chunks.push(new Float64Array(recordsPerChunk * Field.count));
    const chunk = this.chunks[this.chunks.length - 1] as Float64Array;
    chunk[at + Field.main] = main;
    chunk[at + Field.sub] = sub;
    chunk[at + Field.id] = id;
    chunk[at + Field.crc] = crc;
    chunk[at + Field.length] = length;
  }

  /**
   * Moves the records that the next compaction keeps to its digests, and continues `crc` with them. It reads the pages
   * that the deletion of the other records needs, because a commit would fail on a damaged one.
   */
  async moveTo(next: RecordDigests, store: Store, crc: number, { slices, isCancelled }: LongWork): Promise<number> {
    const { backend } = store;
    const move: Move = { crc, dropped: [], isPrefetched: false };
    while (this.hasWork(move) && !isCancelled()) {
      if (mustPrefetch(backend, move)) {
        move.isPrefetched = true;
        await backend.prefetch?.(move.dropped);
      }
      await slices.run((slice) => isCancelled() || this.moveSlice(next, store, move, slice));
    }
    return move.crc;
  }

  private hasWork({ dropped }: Move): boolean {
    return this.count > 0 || dropped.length > 0;
  }

  private moveSlice(next: RecordDigests, { backend, index }: Store, move: Move, slice: Slice): void {
    while (this.hasWork(move) && !mustPrefetch(backend, move)) {
      const record = move.dropped.pop();
      if (record === undefined) this.moveChunk(next, index, move);
      else backend.checkRevision?.(record[0], record[1]);
      if (slice.isOver()) return;
    }
  }

  private moveChunk(next: RecordDigests, index: KeyIndex, move: Move): void {
    const chunk = this.chunks.shift() as Float64Array;
    move.isPrefetched = false;
    for (let at = 0; at < chunk.length && this.count > 0; at += Field.count, this.count--) {
      const main = chunk[at + Field.main] as number;
      const sub = (chunk[at + Field.sub] as number) | 0;
      const id = (chunk[at + Field.id] as number) | 0;
      if (index.findAt(id, next.revision) && index.foundMain === main && index.foundSub === sub) {
        const crc = chunk[at + Field.crc] as number;
        const length = chunk[at + Field.length] as number;
        move.crc = joinCrc32c(move.crc, crc, length);
        next.add(main, sub, id, crc, length);
      } else move.dropped.push([main, sub]);
    }
  }
}

function mustPrefetch(backend: Backend, { dropped, isPrefetched }: Move): boolean {
  return backend.isCold === true && !isPrefetched && dropped.length > 0;
}
