import { type Clock, type DiskFile, timeIo } from '@quorate/base';
import { appendJoined } from './page-buffers.ts';

/** Limits how many bytes and buffers one write call gets. */
const writeBytesMax = 4 * 1024 * 1024;
const writeBuffersMax = 256;
/**
 * Each awaited write costs a turn of the event loop, and the free pages after a compaction are scattered. So a commit
 * with many writes starts several at once. Its first write runs alone, because a disk that hangs must not occupy all
 * threads of the pool.
 */
const serialWritesMax = 16;
const parallelWritesMax = 64;
/**
 * While the device writes the pages of a sync, the log waits for it. So a large commit begins a sync after this many
 * bytes, and goes on writing meanwhile.
 */
const unsyncedBytesMax = 4 * 1024 * 1024;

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
  const runs = runsOf(pages, pageSize);
  const syncs: Promise<void>[] = [];
  let writes: Promise<void>[] = [];
  let [diskMs, writingBytes, unsyncedBytes, isSyncing] = [0, 0, 0, false];
  const onSynced = () => {
    isSyncing = false;
  };
  try {
    for (const run of runs) {
      if (unsyncedBytes >= unsyncedBytesMax && !isSyncing) {
        [unsyncedBytes, isSyncing] = [0, true];
        const sync = file.datasync();
        // The wait for all syncs reports a failure.
        sync.then(onSynced, () => {});
        syncs.push(sync);
      }
      writes.push(file.write(run.chunks, run.position));
      writingBytes += run.size;
      const mustWait = runs.length <= serialWritesMax || run === runs[0] || run === runs[runs.length - 1];
      if (!mustWait && writes.length < parallelWritesMax && writingBytes < writeBytesMax) continue;
      diskMs += await timeIo(clock, Promise.all(writes));
      unsyncedBytes += writingBytes;
      [writes, writingBytes] = [[], 0];
    }
    syncs.push(file.datasync());
    return diskMs + (await timeIo(clock, Promise.all(syncs)));
  } catch (error) {
    // The caller reuses the pages and may close the file, so all calls must end before a failure is reported.
    await Promise.allSettled([...writes, ...syncs]);
    throw error;
  }
}

const byId = (a: NewPage, b: NewPage): number => a.id - b.id;

/** Joins adjacent pages. */
function runsOf(pages: readonly NewPage[], pageSize: number) {
  const runs: { chunks: Uint8Array[]; position: number; size: number }[] = [];
  const sorted = [...pages].sort(byId);
  const zeros = new Uint8Array(pageSize);
  for (let i = 0; i < sorted.length;) {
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
    runs.push({ chunks, position, size });
  }
  return runs;
}
