import { joinCrc32c } from '@quorate/base';
import type { Backend } from '@quorate/storage';
import type { LongWork } from './background-slices.ts';
import type { KeyIndex } from './key-index/index.ts';

interface Store {
  readonly backend: Backend;
  readonly index: KeyIndex;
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
   * of the other records, because a commit would fail on a damaged one.
   */
  async moveTo(next: RecordDigests, store: Store, crc: number, { slices, isCancelled }: LongWork): Promise<number> {
    const { backend, index } = store;
    let [result, left] = [crc, this.count];
    let dropped: [main: number, sub: number][] = [];
    let isPrefetched = false;
    const moveChunk = (chunk: Float64Array) => {
      [dropped, isPrefetched] = [[], false];
      for (let at = 0; at < chunk.length && left > 0; at += Field.count, left--) {
        const main = chunk[at + Field.main] as number;
        const sub = (chunk[at + Field.sub] as number) | 0;
        const id = (chunk[at + Field.id] as number) | 0;
        if (index.findAt(id, next.revision) && index.foundMain === main && index.foundSub === sub) {
          const [own, length] = [chunk[at + Field.crc] as number, chunk[at + Field.length] as number];
          result = joinCrc32c(result, own, length);
          next.add(main, sub, id, own, length);
        } else dropped.push([main, sub]);
      }
    };
    const hasWork = () => (left > 0 || dropped.length > 0) && !isCancelled();
    const mustPrefetch = () => backend.isCold === true && !isPrefetched && dropped.length > 0;
    while (hasWork()) {
      if (mustPrefetch()) {
        isPrefetched = true;
        await backend.prefetch?.(dropped);
      }
      await slices.run((slice) => {
        while (hasWork() && !mustPrefetch()) {
          const record = dropped.pop();
          if (record === undefined) moveChunk(this.chunks.shift() as Float64Array);
          else backend.checkRevision?.(...record);
          if (slice.isOver()) return;
        }
      });
    }
    return result;
  }
}
