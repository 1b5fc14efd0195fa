/** Node's function that allocates memory without clearing it. It does not exist in a browser. */
const native = (globalThis as { Buffer?: { allocUnsafeSlow(size: number): Uint8Array } }).Buffer;

function allocateUncleared(size: number): ArrayBufferLike {
  return native ? native.allocUnsafeSlow(size).buffer : new ArrayBuffer(size);
}

/** Each part of a slab is handed out only once, so that all callers can share it. */
interface Slabs {
  readonly slabSize: number;
  current: ArrayBufferLike;
  used: number;
}

const slabsOf = (slabSize: number): Slabs => ({ slabSize, current: allocateUncleared(slabSize), used: 0 });
const small = slabsOf(8 * 1024);
const medium = slabsOf(32 * 1024);
const smallSizeMax = 1024;
/** Larger arrays get their own memory. Sharing would save little time and keep more memory alive. */
const mediumSizeMax = 4096;

/**
 * Allocates bytes with undefined content: the caller must write all of the bytes. Short arrays are views of a shared
 * ArrayBuffer, because a new ArrayBuffer costs more than half a microsecond. An array that is kept for long can
 * therefore prevent the garbage collection of 8 KiB, or of 32 KiB if the array is longer than 1 KiB.
 */
export function allocate(size: number): Uint8Array {
  if (size > mediumSizeMax) return new Uint8Array(allocateUncleared(size));
  const slabs = size > smallSizeMax ? medium : small;
  if (slabs.used + size > slabs.slabSize) {
    slabs.current = allocateUncleared(slabs.slabSize);
    slabs.used = 0;
  }
  const bytes = new Uint8Array(slabs.current, slabs.used, size);
  slabs.used += size;
  return bytes;
}

// Reading the `buffer` of a typed array costs as much as making the view, and successive fields come from the same
// input. Therefore the last buffer is cached (bench/codec: 22 instead of 43 ns for a view; `subarray` takes 37 to 57
// ns). This keeps at most one input alive.
let viewed: Uint8Array = new Uint8Array(0);
let viewedBuffer = viewed.buffer;
let viewedOffset = 0;

/**
 * Returns `bytes[start, end)` without copying. The result is always a plain Uint8Array, even for a Buffer, so that V8
 * can optimize frequently used code for a single class.
 */
export function view(bytes: Uint8Array, start: number, end: number): Uint8Array {
  if (bytes !== viewed) {
    viewed = bytes;
    viewedBuffer = bytes.buffer;
    viewedOffset = bytes.byteOffset;
  }
  return new Uint8Array(viewedBuffer, viewedOffset + start, end - start);
}
