/**
 * Returns the varint at `start`, which has `varintLength(result)` bytes. Returns -1 if the varint is incomplete, is
 * 2^28 or more, or has more bytes than it needs.
 */
export function readShortLength(bytes: Uint8Array, start: number): number {
  let value = 0;
  for (let i = 0; i < 4; i++) {
    const byte = bytes[start + i];
    if (byte === undefined || (byte === 0 && i > 0)) return -1;
    value |= (byte & 0x7f) << (7 * i);
    if (byte < 0x80) return value;
  }
  return -1;
}
