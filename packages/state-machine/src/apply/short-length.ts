/** Holds the result of {@link readShortLength} until the next call. */
export const shortLength = { value: 0 };

/**
 * Reads a length below 2^28 into `shortLength.value`. Returns the position after it, or -1 when there is no such
 * length.
 */
export function readShortLength(bytes: Uint8Array, start: number): number {
  let value = 0;
  for (let i = 0; i < 4; i++) {
    const byte = bytes[start + i];
    if (byte === undefined) return -1;
    value |= (byte & 0x7f) << (7 * i);
    if (byte < 0x80) {
      shortLength.value = value;
      return start + i + 1;
    }
  }
  return -1;
}
