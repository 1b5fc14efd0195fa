import { type Clock, type DiskFile, timeIo } from '@quorate/base';
import { appendJoined } from './page-buffers.ts';

/** Limits how many bytes and buffers one write call gets. */
const writeBytesMax = 1024 * 1024;
const writeBuffersMax = 256;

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
  const sorted = [...pages].sort((a, b) => a.id - b.id);
  const zeros = new Uint8Array(pageSize);
  for (let i = 0; i < sorted.length; ) {
    const start = (sorted[i] as NewPage).id * pageSize;
    const run: Uint8Array[] = [];
    let size = 0;
    do {
      const { bytes, value } = sorted[i] as NewPage;
      appendJoined(run, bytes);
      size += bytes.length;
      if (value !== undefined) {
        run.push(value);
        size += value.length;
        const rest = size % pageSize === 0 ? 0 : pageSize - (size % pageSize);
        if (rest > 0) run.push(zeros.subarray(0, rest));
        size += rest;
      }
      i += 1;
    } while (
      i < sorted.length &&
      (sorted[i] as NewPage).id * pageSize === start + size &&
      size < writeBytesMax &&
      run.length < writeBuffersMax
    );
    diskMs += await timeIo(clock, file.write(run, start));
  }
  return diskMs + (await timeIo(clock, file.datasync()));
}
