import { allocate, varintLength, writeVarint } from '@quorate/api';
import { type BytePart, type ByteSource, collectBytes, emptyBytes, finishSteps, JoinedSource } from '@quorate/base';
import { type Pin, type Pins, usePin } from './pins.ts';

/** The heap memory of a typed array. */
export const viewBytes = 100;
/** A response has this size of its key-values in memory. It reads the others while it is sent. */
export const inlineBytesMax = 32 * 1024;
/** This is the limit of gRPC. */
const responseBytesMax = 2 ** 31 - 1;

/** Counts the bytes and the memory of a response, and pins the records that the response will read. */
export class ResponseSize {
  bytes = 0;
  /** The memory of the lists of keys, and of the key-values that were read. */
  heldBytes = 0;
  /** Resolves when the system has loaded the records that the response reads next. */
  loading: Promise<unknown> | undefined;
  private readonly heldBytesMax: number;
  private pinned: { readonly pins: Pins; readonly pin: Pin } | undefined;

  constructor(heldBytesMax = Number.POSITIVE_INFINITY) {
    this.heldBytesMax = heldBytesMax;
  }

  /** Returns the size of a response that nobody waits for. */
  static none(): ResponseSize {
    return new ResponseSize(-1);
  }

  /** The response is too large or not needed, so the rest of it is not created. */
  get isDiscarded(): boolean {
    return this.heldBytes > this.heldBytesMax || this.bytes > responseBytesMax;
  }

  /** Further key-values of this size may be in memory. */
  get inlineBytesLeft(): number {
    return inlineBytesMax - this.bytes;
  }

  pin(pins: Pins, revision: number): Pin {
    this.pinned ??= { pins, pin: pins.add(revision) };
    const { pin } = this.pinned;
    [pin.revision, pin.isUsed] = [Math.min(pin.revision, revision), true];
    return pin;
  }

  /** See {@link Pin.onInWay}. */
  onInWay(callback: () => void): void {
    if (this.pinned !== undefined) this.pinned.pin.onInWay = callback;
  }

  /** Lets compactions remove the records. The owner of a response must call it. */
  release(): void {
    this.pinned?.pins.release(this.pinned.pin);
  }

  /** Returns the whole response. Its reads throw `mvcc/broken-pin`, and the errors of the backend. */
  source(parts: readonly Encoded[]): ByteSource {
    const joined = new JoinedSource(partsOf(parts));
    const read = (bytesMax: number) => {
      if (this.pinned !== undefined) usePin(this.pinned.pin);
      return bytesMax === 0 ? emptyBytes : joined.read(bytesMax);
    };
    return { length: joined.length, read };
  }
}

/** Encoded bytes. Long ones stay in their parts, because copying them for each level of a response would take long. */
export type Encoded = BytePart | { readonly length: number; readonly parts: readonly Encoded[] };

/** Encodes the tag and the length of a field, with room for more bytes. */
export function fieldHead(number: number, length: number, moreBytes = 0): Uint8Array {
  const bytes = allocate(1 + varintLength(length) + moreBytes);
  bytes[0] = (number << 3) | 2;
  writeVarint(length, bytes, 1);
  return bytes;
}

/** Encodes a field whose content consists of these parts. */
export function encodeField(number: number, parts: readonly Encoded[]): Encoded {
  let length = 0;
  let isJoined = true;
  for (const part of parts) {
    length += part.length;
    isJoined &&= ArrayBuffer.isView(part) && length <= inlineBytesMax;
  }
  const bytes = fieldHead(number, length, isJoined ? length : 0);
  if (!isJoined) return { length: bytes.length + length, parts: [bytes, ...parts] };
  let position = bytes.length - length;
  for (const part of parts) {
    bytes.set(part as Uint8Array, position);
    position += part.length;
  }
  return bytes;
}

/** Returns the innermost parts in their order. */
export function partsOf(encoded: readonly Encoded[], parts: BytePart[] = []): BytePart[] {
  for (const one of encoded) {
    if (ArrayBuffer.isView(one) || 'read' in one) parts.push(one);
    else partsOf(one.parts, parts);
  }
  return parts;
}

/** Reads encoded bytes at once, however long they are. */
export const bytesOf = (encoded: Encoded): Uint8Array =>
  finishSteps(collectBytes(new JoinedSource(partsOf([encoded]))));
