import { allocateUnsafe, crc32c, type DiskFile, readUint32BE, writeUint32BE } from '@quorate/base';
import { damagedDirectoryAdvice, ReplicaError, withCode } from '../replica-error.ts';
import { type Item, ItemWriter } from './items.ts';

const headerBytes = 8;
const fullFrameBytes = 256 * 1024;

/**
 * Writes a snapshot as frames. Each checksum continues the previous one, and an empty frame marks the end.
 *
 *     | 4: length of the items | 4: CRC-32C | whole items |
 */
export class FrameWriter {
  private readonly items = new ItemWriter(headerBytes);
  private crc = 0;

  get isFull(): boolean {
    return this.items.length >= fullFrameBytes;
  }

  get isEmpty(): boolean {
    return this.items.length === headerBytes;
  }

  add(item: Item): void {
    this.items.add(item);
  }

  /** Returns a view that is valid until the next call of the writer. */
  take(): Uint8Array {
    const frame = this.items.take();
    this.crc = crc32c(this.crc, frame, headerBytes);
    writeUint32BE(frame.length - headerBytes, frame, 0);
    writeUint32BE(this.crc, frame, 4);
    return frame;
  }
}

/** Yields the items of each frame, as a view that is valid until the next one. @throws ReplicaError replica/storage */
export async function* readFrames(file: DiskFile): AsyncGenerator<Uint8Array> {
  const header = new Uint8Array(headerBytes);
  const size = file.size();
  // The error passes through the user's `restore`, and must not count as one of the machine.
  const read = (target: Uint8Array, at: number) =>
    file.read(target, at).catch((error) => Promise.reject(withCode('replica/storage', error)));
  let buffer = allocateUnsafe(0);
  let position = 0;
  for (let crc = 0; (await read(header, position)) === headerBytes;) {
    const length = readUint32BE(header, 0);
    const end = position + headerBytes + length;
    if (end > size || (length === 0) !== (end === size)) break;
    if (length > buffer.length) buffer = allocateUnsafe(length);
    const items = buffer.subarray(0, length);
    if (length > 0) await read(items, position + headerBytes);
    crc = crc32c(crc, items);
    if (crc !== readUint32BE(header, 4)) break;
    if (length === 0) return;
    yield items;
    position = end;
  }
  throw new ReplicaError(
    'replica/storage',
    `the snapshot ${file.path} is damaged after byte ${position}. ${damagedDirectoryAdvice}`,
  );
}
