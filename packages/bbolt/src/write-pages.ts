import { type Clock, type DiskFile, timeIo } from '@quorate/base';
import { appendJoined } from './page-buffers.ts';

/** Limits how many bytes and buffers one write call gets. */
const writeBytesMax = 4 * 1024 * 1024;
const writeBuffersMax = 256;
/**
 * Each awaited write costs a turn of the event loop, and the free pages after a compaction are scattered. So a commit
 * with many writes starts several at once. The first ones run alone, because a disk that hangs must not occupy all
 * threads of the pool.
 */
const serialWrites = 16;
const parallelWritesMax = 64;

/** A page that a commit writes. */
export interface NewPage {
  readonly id: number;
  /** The whole page with its overflow pages, or its beginning up to `value`. */
  readonly bytes: Uint8Array;
  /** A long value at the end of the page, which is not copied. Zeros fill the rest of the last overflow page. */
  readonly value?: Uint8Array;
}

/**
 * Writes pages to the file, adjacent ones in one call, and makes them durable.
 * @returns the milliseconds that the disk has taken
 */
export async function writePages(
  clock: Clock,
  file: DiskFile,
  pageSize: number,
  pages: readonly NewPage[],
): Promise<number> {
  if (pages.length === 0) return 0;
  let diskMs = 0;
  let started: Promise<void>[] = [];
  let [calls, startedBytes] = [0, 0];
  const finish = async () => {
    // The caller reuses the pages and may close the file, so all writes must end before a failure is reported.
    diskMs += await timeIo(clock, started.length === 1 ? (started[0] as Promise<void>) : Promise.allSettled(started));
    if (started.length > 1) await Promise.all(started);
    [started, startedBytes] = [[], 0];
  };
  for (const { chunks, position, size } of runsOf(pages, pageSize)) {
    started.push(file.write(chunks, position));
    startedBytes += size;
    if (++calls <= serialWrites || started.length === parallelWritesMax || startedBytes >= writeBytesMax)
      await finish();
  }
  if (started.length > 0) await finish();
  return diskMs + (await timeIo(clock, file.datasync()));
}

/** Joins adjacent pages. */
function* runsOf(pages: readonly NewPage[], pageSize: number) {
  const sorted = [...pages].sort((a, b) => a.id - b.id);
  const zeros = new Uint8Array(pageSize);
  for (let i = 0; i < sorted.length; ) {
    const position = (sorted[i] as NewPage).id * pageSize;
    const chunks: Uint8Array[] = [];
    let size = 0;
    do {
      const { bytes, value } = sorted[i] as NewPage;
      appendJoined(chunks, bytes);
      size += bytes.length;
      if (value !== undefined) {
        chunks.push(value);
        size += value.length;
        const rest = size % pageSize === 0 ? 0 : pageSize - (size % pageSize);
        if (rest > 0) chunks.push(zeros.subarray(0, rest));
        size += rest;
      }
      i += 1;
    } while (
      i < sorted.length &&
      (sorted[i] as NewPage).id * pageSize === position + size &&
      size < writeBytesMax &&
      chunks.length < writeBuffersMax
    );
    yield { chunks, position, size };
  }
}
