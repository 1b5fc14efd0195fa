import { cursor, readEntry as readEntryFields, skipField } from '@quorate/api';
import type { Entry } from '@quorate/raft';
import { badMessage } from './bad-message.ts';

/**
 * Reads an entry that `writeEntry` of `@quorate/api` or another encoder wrote. A missing field is zero. The data is a
 * view of `bytes`.
 * @throws BadMessage, DecodeError
 */
export function readEntry(bytes: Uint8Array, start: number, end: number): Entry {
  return readEntryFields(bytes, start, end, skipInEntry);
}

function skipInEntry(bytes: Uint8Array, position: number, end: number, tag: number): void {
  skipUnknown(bytes, position, end, tag, 4);
}

/**
 * Skips a field whose number is above `knownMax`, the highest known one, and leaves the position after it in the
 * cursor. A known field with another wire type is an error.
 * @throws BadMessage, DecodeError
 */
export function skipUnknown(bytes: Uint8Array, position: number, end: number, tag: number, knownMax: number): void {
  if (tag >>> 3 <= knownMax && tag >>> 3 > 0) throw badMessage(`field ${tag >>> 3} has wire type ${tag & 7}`);
  cursor.position = skipField(bytes, position, end, tag);
}
