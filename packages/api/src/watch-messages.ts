import { view } from './allocate.ts';
import type { Field, Init, MessageCodec } from './codec.ts';
import { DecodeError } from './decode-error.ts';
import {
  type WatchCancelRequest,
  type WatchCreateRequest,
  WatchRequest,
  WatchResponse,
} from './generated/etcdserverpb.ts';
import { cursor, readInt64, readTag, skipField, writeRaw, writeVarint64 } from './wire.ts';

/*
 * Clients may choose any watch id of 64 bits, but the generated messages have a number, which is exact only up to 2^53.
 * The codecs in this file read and write every id.
 */

/** A watch id. It is a bigint only if a number cannot represent it exactly. */
export type WatchId = number | bigint;

type WithAnyId<Message> = Omit<Message, 'watchId'> & { watchId: WatchId };

export type AnyIdWatchRequest = Omit<WatchRequest, 'createRequest' | 'cancelRequest'> & {
  createRequest: WithAnyId<WatchCreateRequest> | undefined;
  cancelRequest: WithAnyId<WatchCancelRequest> | undefined;
};

export type AnyIdWatchResponse = WithAnyId<WatchResponse>;

/** The tags of `watch_id`. */
const idTags = { create: 0x38, cancel: 0x08, response: 0x10 } as const;
/** The tags of the messages in a WatchRequest that have an id, each with the tag of the id. */
const idTagsInRequest: ReadonlyMap<number, number> = new Map([
  [0x0a, idTags.create],
  [0x12, idTags.cancel],
]);

/** Encodes and decodes an etcdserverpb.WatchRequest with any watch id. */
export const AnyIdWatchRequest: MessageCodec<AnyIdWatchRequest> = {
  ...encoderFor(WatchRequest, ({ createRequest, cancelRequest, ...others }: AnyIdWatchRequest) => ({
    ...others,
    createRequest: createRequest && withNumber(createRequest, idTags.create),
    cancelRequest: cancelRequest && withNumber(cancelRequest, idTags.cancel),
  })),
  fields: WatchRequest.fields.map((field) => {
    const message = field.message?.();
    if (message === undefined) return field;
    return { ...field, message: () => ({ ...message, fields: withAnyId(message.fields) }) };
  }),
  decode(bytes, start = 0, end = bytes.length) {
    const large = takeLargeId(bytes, start, end, (at) => findInRequest(bytes, at, end));
    if (large === undefined) return WatchRequest.decode(bytes, start, end);
    const request: AnyIdWatchRequest = WatchRequest.decode(large.rest);
    const part = request.createRequest ?? request.cancelRequest;
    if (part !== undefined) part.watchId = large.id;
    return request;
  },
};

/** Encodes and decodes an etcdserverpb.WatchResponse with any watch id. */
export const AnyIdWatchResponse: MessageCodec<AnyIdWatchResponse> = {
  ...encoderFor(WatchResponse, (response: AnyIdWatchResponse) => withNumber(response, idTags.response)),
  fields: withAnyId(WatchResponse.fields),
  decode(bytes, start = 0, end = bytes.length) {
    const large = takeLargeId(bytes, start, end, (at) => findId(bytes, at, end, idTags.response));
    if (large === undefined) return WatchResponse.decode(bytes, start, end);
    return { ...WatchResponse.decode(large.rest), watchId: large.id };
  },
};

/** Returns the functions that need only `convert`, which makes a message that the generated codec can encode. */
function encoderFor<Generated, Message>(
  codec: MessageCodec<Generated>,
  convert: (message: Message) => Generated,
): Omit<MessageCodec<Message>, 'fields' | 'decode'> {
  return {
    name: codec.name,
    create: (init) => codec.create(init as unknown as Init<Generated>) as unknown as Message,
    byteLength: (message) => codec.byteLength(convert(message)),
    write: (message, target, position) => codec.write(convert(message), target, position),
    encode: (message) => codec.encode(convert(message)),
  };
}

/** Moves a large id to the unknown fields, which are encoded as they are. */
function withNumber<Message extends { watchId: WatchId; unknown?: Uint8Array | undefined }>(
  message: Message,
  idTag: number,
): Message & { watchId: number } {
  const { watchId, unknown } = message;
  if (typeof watchId === 'number') return { ...message, watchId };
  const fields = new Uint8Array(11 + (unknown?.length ?? 0));
  fields[0] = idTag;
  const end = writeVarint64(watchId, fields, 1);
  const length = unknown === undefined ? end : writeRaw(unknown, fields, end);
  return { ...message, watchId: 0, unknown: fields.subarray(0, length) };
}

function withAnyId(fields: readonly Field[]): Field[] {
  return fields.map((field) => (field.name === 'watch_id' ? { ...field, bigIfUnsafe: true } : field));
}

interface LargeId {
  readonly id: bigint;
  /** A copy of the message with the id 0, which the generated codec can decode. */
  readonly rest: Uint8Array;
}

/** Returns the id if it is beyond the safe integers; undefined for any other message and for malformed ones. */
function takeLargeId(
  bytes: Uint8Array,
  start: number,
  end: number,
  find: (start: number) => number | undefined,
): LargeId | undefined {
  try {
    const at = find(start);
    if (at === undefined) return undefined;
    const id = readInt64(bytes, at, end);
    if (Number.isSafeInteger(Number(id))) return undefined;
    const rest = new Uint8Array(view(bytes, start, end));
    rest.fill(0x80, at - start, cursor.position - start - 1);
    rest[cursor.position - start - 1] = 0;
    return { id, rest };
  } catch (error) {
    // The generated codec reports the same error with the name of the message.
    if (!(error instanceof DecodeError)) throw error;
    return undefined;
  }
}

/** Returns the position of the id in a message, after its tag. */
function findId(bytes: Uint8Array, start: number, end: number, idTag: number): number | undefined {
  for (let at = start; at < end;) {
    const tag = readTag(bytes, at, end);
    if (tag === idTag) return cursor.position;
    at = skipField(bytes, cursor.position, end, tag);
  }
  return undefined;
}

function findInRequest(bytes: Uint8Array, start: number, end: number): number | undefined {
  for (let at = start; at < end;) {
    const tag = readTag(bytes, at, end);
    const idTag = idTagsInRequest.get(tag);
    at = skipField(bytes, cursor.position, end, tag);
    // skipField has stored the position after the length in the cursor.
    const found = idTag === undefined ? undefined : findId(bytes, cursor.position, at, idTag);
    if (found !== undefined) return found;
  }
  return undefined;
}
