import { allocateUnsafe, readUint16LE, writeUint16LE } from '@quorate/base';

const slabBytes = 256 * 1024;
const lengthBytes = 2;
/** A longer value is much larger than its object. */
export const packedBytesMax = 1024;

/**
 * Keeps short values one after the other, each after its length. An object for each value would take 100 bytes more.
 */
export class PackedValues {
  private readonly slabs: Uint8Array[] = [];
  private position = slabBytes;

  /** Copies a value of at most {@link packedBytesMax} bytes, and returns its place. */
  add(value: Uint8Array): number {
    if (this.position + lengthBytes + value.length > slabBytes) {
      this.slabs.push(allocateUnsafe(slabBytes));
      this.position = 0;
    }
    const { position, slabs } = this;
    const slab = slabs.at(-1) as Uint8Array;
    writeUint16LE(value.length, slab, position);
    slab.set(value, position + lengthBytes);
    this.position += lengthBytes + value.length;
    return (slabs.length - 1) * slabBytes + position;
  }

  get(place: number): Uint8Array {
    const slab = this.slabs[Math.floor(place / slabBytes)] as Uint8Array;
    const start = (place % slabBytes) + lengthBytes;
    return slab.subarray(start, start + readUint16LE(slab, start - lengthBytes));
  }
}
