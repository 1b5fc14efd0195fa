// Decodes the responses with many keys. The generated decoders make two views for each key, which text does not need.
// `npm run bench -- --client` measures this in its row `events`.
import { cursor, etcdserverpb, mvccpb, readInt64, readLength, readTag, skipField, view } from '@quorate/api';
import { concatBytes } from '@quorate/base';

// A tag is the number of its field times 8, plus 2 if a length follows.
const keyValueTags = { key: 10, createRevision: 16, modRevision: 24, version: 32, value: 42, lease: 48 } as const;
const eventKvTag = 18;
const rangeKvsTag = 18;
const watchEventsTag = 90;

/** A KeyValue that has the positions of its key and value in the response, and makes views only on demand. */
export class KeyValueSpans implements mvccpb.KeyValue {
  readonly bytes: Uint8Array;
  keyStart = 0;
  keyEnd = 0;
  valueStart = 0;
  valueEnd = 0;
  createRevision = 0;
  modRevision = 0;
  version = 0;
  lease = 0n;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }

  get key(): Uint8Array {
    return view(this.bytes, this.keyStart, this.keyEnd);
  }

  get value(): Uint8Array {
    return view(this.bytes, this.valueStart, this.valueEnd);
  }
}

/** Leaves unknown fields and invalid input to the generated decoder. */
function decodeKeyValue(bytes: Uint8Array, start: number, end: number): mvccpb.KeyValue {
  const kv = new KeyValueSpans(bytes);
  let position = start;
  while (position < end) {
    const tag = bytes[position++];
    if (tag === keyValueTags.lease) {
      kv.lease = readInt64(bytes, position, end);
      position = cursor.position;
      continue;
    }
    // All other fields continue with a number or a length. With a single call, the compiler inlines it.
    const number = readNumber(bytes, position, end);
    position = cursor.position;
    if (number < 0) return mvccpb.decodeKeyValue(bytes, start, end);
    if (tag === keyValueTags.key) {
      kv.keyStart = position;
      kv.keyEnd = position += number;
    } else if (tag === keyValueTags.value) {
      kv.valueStart = position;
      kv.valueEnd = position += number;
    } else if (tag === keyValueTags.createRevision) kv.createRevision = number;
    else if (tag === keyValueTags.modRevision) kv.modRevision = number;
    else if (tag === keyValueTags.version) kv.version = number;
    else return mvccpb.decodeKeyValue(bytes, start, end);
  }
  return position === end ? kv : mvccpb.decodeKeyValue(bytes, start, end);
}

/** Reads a varint and sets the cursor after it. @returns -1 if it is incomplete or has more than 49 bits */
function readNumber(bytes: Uint8Array, start: number, end: number): number {
  let number = 0;
  for (let position = start, scale = 1; position < end && position < start + 7; scale *= 128) {
    const byte = bytes[position++] as number;
    number += (byte & 0x7f) * scale;
    if (byte < 0x80) {
      cursor.position = position;
      return number;
    }
  }
  return -1;
}

/** Most events are puts, whose only field is `kv`. */
function decodeEvent(bytes: Uint8Array, start: number, end: number): mvccpb.Event {
  const length = bytes[start] === eventKvTag ? readNumber(bytes, start + 1, end) : -1;
  if (length < 0 || cursor.position + length !== end) return mvccpb.decodeEvent(bytes, start, end);
  return {
    type: mvccpb.EventType.PUT,
    kv: decodeKeyValue(bytes, end - length, end),
    prevKv: undefined,
    unknown: undefined,
  };
}

/** Decodes one repeated field of a message. `rest` is the encoded message without it. */
function extract<Item>(
  bytes: Uint8Array,
  itemTag: number,
  decodeItem: (bytes: Uint8Array, start: number, end: number) => Item,
): { items: Item[]; rest: Uint8Array } {
  const end = bytes.length;
  const items: Item[] = [];
  const parts: Uint8Array[] = [];
  let partStart = 0;
  for (let position = 0; position < end;) {
    const tag = readTag(bytes, position, end);
    if (tag === itemTag) {
      if (partStart < position) parts.push(view(bytes, partStart, position));
      const length = readLength(bytes, cursor.position, end);
      position = partStart = cursor.position + length;
      items.push(decodeItem(bytes, position - length, position));
    } else position = skipField(bytes, cursor.position, end, tag);
  }
  if (partStart < end) parts.push(view(bytes, partStart, end));
  return { items, rest: parts.length === 1 ? (parts[0] as Uint8Array) : concatBytes(parts) };
}

export function decodeWatchResponse(bytes: Uint8Array): etcdserverpb.WatchResponse {
  const { items, rest } = extract(bytes, watchEventsTag, decodeEvent);
  const response = etcdserverpb.WatchResponse.decode(rest);
  response.events = items;
  return response;
}

export function decodeRangeResponse(bytes: Uint8Array): etcdserverpb.RangeResponse {
  const { items, rest } = extract(bytes, rangeKvsTag, decodeKeyValue);
  const response = etcdserverpb.RangeResponse.decode(rest);
  response.kvs = items;
  return response;
}
