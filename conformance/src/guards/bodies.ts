import { gzipSync } from 'node:zlib';
import { type AnyMessageCodec, type Field, varintLength, writeVarint } from '@quorate/api';
import { MEBIBYTE } from '../maintenance/memory.ts';
import { TENANT } from './data.ts';

/** Just below `--max-request-bytes`. */
export const WRITE_BYTES = 1_500_000;
/** Just below the limit of a gRPC message. */
export const MESSAGE_BYTES = 2_000_000;
/** Just below the limit of a JSON body. */
export const JSON_BYTES = 12_000_000;
export const UNKNOWN_FIELD = 1000;

export function varint(value: number): Buffer {
  const bytes = Buffer.alloc(varintLength(value));
  writeVarint(value, bytes, 0);
  return bytes;
}

/** Encodes a protobuf field that has a length. */
export function field(number: number, ...content: readonly Uint8Array[]): Buffer {
  const bytes = Buffer.concat(content);
  return Buffer.concat([varint(number * 8 + 2), varint(bytes.length), bytes]);
}

export function repeat(unit: Uint8Array | string, count: number): Buffer {
  return Buffer.alloc(Buffer.byteLength(unit) * count, unit);
}

/** Repeats `unit` as often as it fits into `bytes`. */
export function repeatTo(unit: Uint8Array | string, bytes: number): Buffer {
  return repeat(unit, Math.floor(bytes / Buffer.byteLength(unit)));
}

export function join(...parts: readonly (Uint8Array | string)[]): Buffer {
  return Buffer.concat(parts.map((part) => (typeof part === 'string' ? Buffer.from(part) : part)));
}

/** Adds the prefix of a gRPC message. */
export function frame(message: Uint8Array, isCompressed = false): Buffer {
  const prefix = Buffer.from([Number(isCompressed), 0, 0, 0, 0]);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}

/** Returns about 1 MB that unpacks to 1 GiB. A gzip file may consist of several compressed parts. */
export function gzipBomb(): Buffer {
  return repeat(gzipSync(Buffer.alloc(4 * MEBIBYTE)), 256);
}

/** Returns the paths to the fields of a message and of its sub-messages. A recursive message appears twice. */
export function fieldPaths(type: AnyMessageCodec, depth = 3): Field[][] {
  return type.fields.flatMap((first) => {
    const below = first.message === undefined || depth === 1 ? [] : fieldPaths(first.message(), depth - 1);
    return [[first], ...below.map((path) => [first, ...path])];
  });
}

/** Encodes the keys and names of a message, so that a request of the restricted user passes the first checks. */
export function plausibleFields(type: AnyMessageCodec | undefined): Buffer {
  const named = type?.fields.filter(({ name }) => ['key', 'name', 'user', 'role'].includes(name)) ?? [];
  return join(...named.map(({ number, kind }) => field(number, join(kind === 'bytes' ? `${TENANT}key` : 'tenant'))));
}

/** Returns a message of `type` in which the sub-message at `path` ends with `content`. */
export function nest(type: AnyMessageCodec | undefined, [first, ...rest]: readonly Field[], content: Buffer): Buffer {
  const inner = first === undefined ? content : field(first.number, nest(first.message?.(), rest, content));
  return join(plausibleFields(type), inner);
}

/** Returns a JSON object in which the field at `path` has this value. */
export function nestJson([first, ...rest]: readonly Pick<Field, 'name' | 'label'>[], value: Buffer): Buffer {
  if (first === undefined) return value;
  const [open, close] = first.label === 'repeated' ? ['[', ']'] : ['', ''];
  return join(`{"${first.name}":${open}`, nestJson(rest, value), `${close}}`);
}
