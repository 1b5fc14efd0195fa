import { Fifo } from '@quorate/base';
import { withMissingFile } from '../errors.ts';
import type { SegmentFile } from '../format/names.ts';
import { loadSegment, type SegmentHeader, splitBlocks } from '../format/segment.ts';
import { joinChunks } from '../join-chunks.ts';
import type { ReadDeps } from './contract.ts';

/** A remote store answers slowly, so several segments are read at once, up to the size. */
const readsMax = 16;
const readBytesMax = 32 * 1024 * 1024;

export interface OpenSegment {
  readonly file: SegmentFile;
  readonly header: SegmentHeader;
  /** Yields the uncompressed blocks. */
  readonly blocks: AsyncIterable<Uint8Array>;
}

/** Yields checked and decrypted segments in the given order. @throws CodedError backup/damaged, backup/key */
export async function* readSegments(deps: ReadDeps, files: readonly SegmentFile[]): AsyncGenerator<OpenSegment> {
  const reads = new Fifo<Promise<OpenSegment>>();
  const totalBytes = files.reduce((sum, { bytes }) => sum + bytes, 0);
  let [next, startedBytes, doneBytes] = [0, 0, 0];
  for (const file of files) {
    while (next < files.length && reads.length < readsMax && startedBytes - doneBytes < readBytesMax) {
      const ahead = files[next++] as SegmentFile;
      const read = openSegment(deps, ahead);
      read.catch(() => {});
      reads.push(read);
      startedBytes += ahead.bytes;
    }
    yield await (reads.shift() as Promise<OpenSegment>);
    doneBytes += file.bytes;
    deps.onProgress?.('changes', doneBytes, totalBytes);
  }
}

async function openSegment({ store, decoding }: ReadDeps, file: SegmentFile): Promise<OpenSegment> {
  const { header, content } = await loadSegment(store, file).catch((error: unknown) => {
    throw withMissingFile(file.name, error);
  });
  const plain = header.keys === '' ? content : await joinChunks(decoding.decrypt(file.name)([content]));
  async function* blocks(): AsyncGenerator<Uint8Array> {
    let previous: Promise<Uint8Array> | undefined;
    // The next block is decompressed while the caller works on this one.
    for (const block of splitBlocks(plain)) {
      const current = decoding.decompress(block);
      current.catch(() => {});
      if (previous !== undefined) yield await previous;
      previous = current;
    }
    if (previous !== undefined) yield await previous;
  }
  return { file, header, blocks: blocks() };
}
