import { allocateUnsafe } from '@quorate/base';

/**
 * Returns a plain `Uint8Array` view, also for a Node `Buffer`, so that callers outside the package always get the same
 * type.
 */
export function viewOf(source: Uint8Array, start: number, length: number): Uint8Array {
  return new Uint8Array(source.buffer, source.byteOffset + start, length);
}

/** Allocates memory for a page, with undefined content. */
export function pageBytes(size: number): Uint8Array {
  return viewOf(allocateUnsafe(size), 0, size);
}
