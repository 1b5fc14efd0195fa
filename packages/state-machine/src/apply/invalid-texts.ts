import {
  cursor,
  DecodeError,
  decodeStored,
  etcdserverpb,
  isUtf8Text,
  readLength,
  readTag,
  skipField,
} from '@quorate/api';

/** The tags of `header` in an InternalRaftRequest, and of `username` in that header. */
const headerTag = 0x322;
const usernameTag = 0x12;
/** Only the header and the requests from this field number on have text. */
const textFieldMin = 1000;

const none: readonly string[] = [];

/** Returns the names and passwords of a log entry that are not UTF-8. Most entries need no decoding for that. */
export function invalidTextsIn(data: Uint8Array): readonly string[] {
  try {
    if (!mayHaveInvalidText(data)) return none;
    const parts: unknown[] = Object.values(decodeStored(etcdserverpb.InternalRaftRequest, data));
    return parts
      .flatMap((part) => Object.values(part ?? {}))
      .filter((value): value is string => typeof value === 'string' && !isUtf8Text(value));
  } catch (error) {
    // The applier decides about a malformed entry.
    if (error instanceof DecodeError) return none;
    throw error;
  }
}

function mayHaveInvalidText(data: Uint8Array): boolean {
  for (let position = 0; position < data.length;) {
    const tag = readTag(data, position, data.length);
    const start = cursor.position;
    if (tag >>> 3 >= textFieldMin || (tag === headerTag && !hasAsciiUsername(data, start))) return true;
    position = skipField(data, start, data.length, tag);
  }
  return false;
}

/** @param start the position of the length of the header */
function hasAsciiUsername(data: Uint8Array, start: number): boolean {
  const length = readLength(data, start, data.length);
  const end = cursor.position + length;
  for (let position = cursor.position; position < end;) {
    const tag = readTag(data, position, end);
    const valueStart = cursor.position;
    position = skipField(data, valueStart, end, tag);
    if (tag !== usernameTag) continue;
    // This includes the length, so a name of 128 bytes or more is decoded too.
    for (let i = valueStart; i < position; i++) if ((data[i] as number) >= 0x80) return false;
  }
  return true;
}
