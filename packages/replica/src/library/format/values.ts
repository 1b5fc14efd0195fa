import { allocate } from '@quorate/api';
import { copyBytes, emptyBytes, latin1FromBytes, latin1ToBytes, messageOf } from '@quorate/base';
import type { Codec, CodecUse } from '../api.ts';
import { ReplicaError, type ReplicaErrorCode } from '../replica-error.ts';
import { type Item, ItemTag, jsonBytes, jsonItem, parseJson } from './items.ts';
import { jsonCodec } from './json-codec.ts';

interface BufferStatics {
  isBuffer(value: unknown): boolean;
  from(bytes: Uint8Array): Uint8Array;
}

const nodeBuffer = (globalThis as { Buffer?: BufferStatics }).Buffer;

/** This also works for values of another realm, as in Jest. */
const isBytes = (value: unknown): value is Uint8Array =>
  ArrayBuffer.isView(value) && (value as Uint8Array)[Symbol.toStringTag] === 'Uint8Array';

/** Returns an item that shares its memory with a value that is a byte array. */
export function viewValue(codec: Codec, value: unknown, use: CodecUse): Item {
  if (value === undefined) return { tag: ItemTag.undefined, bytes: emptyBytes };
  if (isBytes(value)) return { tag: nodeBuffer?.isBuffer(value) ? ItemTag.buffer : ItemTag.bytes, bytes: value };
  const bytes = codec.encode(value, use);
  if (!isBytes(bytes)) throw new TypeError('codec.encode must return a Uint8Array');
  return { tag: ItemTag.encoded, bytes };
}

const copyItem = ({ tag, bytes }: Item): Item => ({ tag, bytes: copyBytes(bytes) });

/** Returns an item that later changes of the value do not reach. */
export function encodeValue(codec: Codec, value: unknown, use: CodecUse): Item {
  const item = viewValue(codec, value, use);
  if (item.bytes !== value) return item;
  if (use !== 'command') return copyItem(item);
  const bytes = allocate(item.bytes.length);
  bytes.set(item.bytes);
  return { tag: item.tag, bytes };
}

/** Returns a value that shares no memory with the item. */
export function decodeValue(codec: Codec, { tag, bytes }: Item, use: CodecUse): unknown {
  switch (tag) {
    case ItemTag.encoded:
      return codec.decode(codec === jsonCodec ? bytes : copyBytes(bytes), use);
    case ItemTag.bytes:
      return bytes.slice();
    case ItemTag.buffer:
      return nodeBuffer?.from(bytes) ?? copyBytes(bytes);
    default:
      return undefined;
  }
}

/** The result of a command as sessions keep it. Objects are encoded at once, because later commands may change them. */
export type StoredResult = Item | string | number | bigint | boolean | null | undefined;

const isItem = (result: StoredResult): result is Item => typeof result === 'object' && result !== null;

export const errorResult = (code: ReplicaErrorCode, message: string): Item => ({
  tag: ItemTag.error,
  bytes: jsonBytes([code, message]),
});

const resultProblem = (error: unknown) =>
  `the command was applied, but its result cannot be returned: ${messageOf(error)}`;

export function storeResult(codec: Codec, value: unknown): StoredResult {
  const type = typeof value;
  if (value === null || (type !== 'object' && type !== 'function' && type !== 'symbol')) return value as StoredResult;
  try {
    return encodeValue(codec, value, 'result');
  } catch (error) {
    return errorResult('replica/invalid-result', resultProblem(error));
  }
}

/** @throws ReplicaError if that is the result */
export function loadResult(codec: Codec, result: StoredResult): unknown {
  if (!isItem(result)) return result;
  if (result.tag === ItemTag.error) {
    throw new ReplicaError(...parseJson<[ReplicaErrorCode, string]>(result.bytes), { mayBeApplied: true });
  }
  try {
    return decodeValue(codec, result, 'result');
  } catch (cause) {
    throw new ReplicaError('replica/invalid-result', resultProblem(cause), { cause, mayBeApplied: true });
  }
}

export function resultToItem(result: StoredResult): Item {
  if (isItem(result)) return result;
  if (result === undefined) return { tag: ItemTag.undefined, bytes: emptyBytes };
  if (typeof result === 'bigint') return { tag: ItemTag.bigint, bytes: latin1ToBytes(String(result)) };
  if (typeof result !== 'number') return jsonItem(result);
  return { tag: ItemTag.number, bytes: latin1ToBytes(Object.is(result, -0) ? '-0' : String(result)) };
}

export function resultFromItem(item: Item): StoredResult {
  switch (item.tag) {
    case ItemTag.undefined:
      return undefined;
    case ItemTag.json:
      return parseJson(item.bytes);
    case ItemTag.number:
      return Number(latin1FromBytes(item.bytes));
    case ItemTag.bigint:
      return BigInt(latin1FromBytes(item.bytes));
    default:
      return copyItem(item);
  }
}

/** Returns about the memory that a result needs beyond a constant. */
export function resultBytes(result: StoredResult): number {
  if (isItem(result)) return result.bytes.length;
  return typeof result === 'string' ? result.length : 0;
}
