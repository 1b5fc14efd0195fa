/** A range of keys as requests name it. */
export interface KeyRange {
  readonly key: Uint8Array;
  /** The end is exclusive. It is empty for a single key, and the single byte 0 for all keys from `key` on. */
  readonly rangeEnd: Uint8Array;
}

/**
 * Returns the first key after all keys with this prefix. If there is no such key, the function returns the single byte
 * 0, which means "no end".
 */
export function prefixRangeEnd(prefix: Uint8Array): Uint8Array {
  for (let last = prefix.length - 1; last >= 0; last--) {
    const byte = prefix[last] as number;
    if (byte === 0xff) continue;
    // `slice` of a Buffer would be a view, and the next line would change the prefix.
    const end = Uint8Array.from(prefix.subarray(0, last + 1));
    end[last] = byte + 1;
    return end;
  }
  return Uint8Array.of(0);
}
