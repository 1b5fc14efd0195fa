import { decodeByteText } from './byte-text.ts';
import type { AnyMessageCodec, Field, MessageCodec } from './codec.ts';
import { DecodeError } from './decode-error.ts';
import { WireType } from './wire.ts';

/**
 * Decodes a log entry or a record of the database. etcd up to 3.6 stores messages that `decode` rejects: any nesting,
 * strings that are not UTF-8, numbers above 2^53, and unknown fields with unmatched groups or long tags. A member must
 * not stop on them. Use `decode` for the requests of clients.
 * @throws DecodeError if no release of etcd can decode the bytes
 */
export function decodeStored<M extends object>(codec: MessageCodec<M>, bytes: Uint8Array): M {
  try {
    return codec.decode(bytes);
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    return new LenientDecoder(bytes, codec.name).decode(codec as AnyMessageCodec) as M;
  }
}

type Message = Record<string, unknown>;

interface OpenMessage {
  readonly codec: AnyMessageCodec;
  readonly message: Message;
  readonly end: number;
}

const safeMax = BigInt(Number.MAX_SAFE_INTEGER);

/**
 * Decodes by the descriptions of the fields and without recursion. It drops unknown fields. etcd has encoded the known
 * fields, so no single field occurs twice.
 */
class LenientDecoder {
  private readonly bytes: Uint8Array;
  private readonly messageType: string;
  private position = 0;

  constructor(bytes: Uint8Array, messageType: string) {
    this.bytes = bytes;
    this.messageType = messageType;
  }

  decode(rootCodec: AnyMessageCodec): object {
    const root = rootCodec.create() as Message;
    const open: OpenMessage[] = [{ codec: rootCodec, message: root, end: this.bytes.length }];
    for (let current = open.at(-1); current !== undefined; current = open.at(-1)) {
      const { codec, message, end } = current;
      if (this.position === end) {
        open.pop();
        continue;
      }
      const tag = this.varint(end);
      const number = Number(BigInt.asIntN(32, tag >> 3n));
      const wireType = Number(tag & 7n);
      if (number <= 0) throw this.error('invalid-tag');
      const field = codec.fields.find((one) => one.number === number && wireTypeOf(one) === wireType);
      if (field === undefined) this.skip(wireType, end);
      else if (field.message === undefined) assign(message, field, this.scalar(field, end));
      else {
        const inner = field.message();
        const child = inner.create() as Message;
        assign(message, field, child);
        open.push({ codec: inner, message: child, end: this.delimitedEnd(end) });
      }
    }
    return root;
  }

  private scalar(field: Field, end: number): unknown {
    if (wireTypeOf(field) === WireType.bytes) {
      const valueEnd = this.delimitedEnd(end);
      const value = this.bytes.subarray(this.position, valueEnd);
      this.position = valueEnd;
      return field.kind === 'string' ? decodeByteText(value) : value;
    }
    const unsigned = this.varint(end);
    if (field.kind === 'bool') return unsigned !== 0n;
    if (field.kind === 'enum') return Number(BigInt.asIntN(32, unsigned));
    if (field.kind === 'uint32') return Number(BigInt.asUintN(32, unsigned));
    const value = field.kind === 'int64' ? BigInt.asIntN(64, unsigned) : unsigned;
    if (field.big) return value;
    return Number(value > safeMax ? safeMax : value < -safeMax ? -safeMax : value);
  }

  /** Skips a value. As in etcd, any end of a group closes the innermost group. */
  private skip(firstWireType: number, end: number): void {
    let groups = 0;
    for (let wireType = firstWireType; ; wireType = Number(this.varint(end) & 7n)) {
      if (wireType === WireType.varint) this.varint(end);
      else if (wireType === WireType.bytes) this.position = this.delimitedEnd(end);
      else if (wireType === WireType.fixed64) this.position += 8;
      else if (wireType === WireType.fixed32) this.position += 4;
      else if (wireType === WireType.groupStart) groups += 1;
      else if (wireType === WireType.groupEnd && groups > 0) groups -= 1;
      else throw this.error('invalid-tag');
      if (this.position > end) throw this.error('truncated');
      if (groups === 0) return;
    }
  }

  /** Reads a length, and returns the end of the value that follows it. */
  private delimitedEnd(end: number): number {
    const length = this.varint(end);
    if (length > end - this.position) throw this.error('truncated');
    return this.position + Number(length);
  }

  /** Reads up to ten bytes, and drops the bits above 64. */
  private varint(end: number): bigint {
    let value = 0n;
    for (let shift = 0n; shift < 64n; shift += 7n) {
      if (this.position >= end) throw this.error('truncated');
      const byte = this.bytes[this.position++] as number;
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return BigInt.asUintN(64, value);
    }
    throw this.error('varint-overflow');
  }

  private error(code: DecodeError['code']): DecodeError {
    return new DecodeError(code, this.position, this.messageType);
  }
}

function assign(message: Message, { key, label }: Field, value: unknown): void {
  if (label === 'repeated') (message[key] as unknown[]).push(value);
  else message[key] = value;
}

/** Returns the wire type of a field that is not packed. */
export function wireTypeOf({ kind }: Field): number {
  return kind === 'bytes' || kind === 'string' || kind === 'message' ? WireType.bytes : WireType.varint;
}
