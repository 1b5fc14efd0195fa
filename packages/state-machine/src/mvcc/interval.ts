import { emptyBytes } from '@quorate/base';
import { type KeyEnd, openEnd } from './key-index/index.ts';

/**
 * Returns the end of the interval that the API describes with (key, range_end): undefined for a single key,
 * {@link openEnd} when range_end is the byte 0, or else range_end itself. An end at or below the key makes the interval
 * empty.
 */
export function intervalEnd(rangeEnd: Uint8Array): KeyEnd | undefined {
  if (rangeEnd.length === 0) return undefined;
  return rangeEnd.length === 1 && rangeEnd[0] === 0 ? openEnd : rangeEnd;
}

/** No key is smaller. */
export const firstKey: Uint8Array = emptyBytes;

/**
 * No key of a client is smaller. The index has the empty key only for the record that raises the revision in a restore
 * or a recovery.
 */
export const smallestKey: Uint8Array = new Uint8Array(1);

/** Returns the start of an interval that has only keys of clients. */
export const clientKeysFrom = (start: Uint8Array): Uint8Array => (start.length === 0 ? smallestKey : start);
