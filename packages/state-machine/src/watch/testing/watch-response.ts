import { concatBytes, latin1FromBytes, latin1ToBytes, utf8FromBytes } from '@quorate/base';
import type { WatchOutput } from '../watch-output.ts';
import type { WatchCreate } from '../watch-stream.ts';

export interface DecodedEvent {
  readonly type: number;
  readonly keyValue: Uint8Array;
  readonly previous: Uint8Array | undefined;
}

/** Describes a WatchResponse as a client decodes it. */
export interface DecodedResponse {
  revision: number;
  watchId: number;
  created: boolean;
  canceled: boolean;
  compactRevision: number;
  cancelReason: string;
  fragment: boolean;
  bytes: number;
  readonly events: DecodedEvent[];
}

interface Field {
  readonly number: number;
  readonly value: bigint;
  readonly bytes: Uint8Array;
}

export function* fieldsOf(message: Uint8Array): Generator<Field> {
  let at = 0;
  const varint = () => {
    let value = 0n;
    for (let shift = 0n; ; shift += 7n) {
      const byte = message[at++];
      if (byte === undefined) throw new Error('cut varint');
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
  };
  while (at < message.length) {
    const tag = Number(varint());
    if ((tag & 7) === 0) {
      yield { number: tag >> 3, value: varint(), bytes: new Uint8Array(0) };
    } else if ((tag & 7) === 2) {
      const length = Number(varint());
      if (at + length > message.length) throw new Error('cut field');
      yield { number: tag >> 3, value: 0n, bytes: message.slice(at, at + length) };
      at += length;
    } else throw new Error(`wire type of tag ${tag}`);
  }
}

export function decodeResponse(message: Uint8Array): DecodedResponse {
  const response: DecodedResponse = {
    revision: 0,
    watchId: 0,
    created: false,
    canceled: false,
    compactRevision: 0,
    cancelReason: '',
    fragment: false,
    bytes: message.length,
    events: [],
  };
  for (const { number, value, bytes } of fieldsOf(message)) {
    if (number === 1) {
      for (const field of fieldsOf(bytes)) if (field.number === 3) response.revision = Number(field.value);
    } else if (number === 2) response.watchId = Number(BigInt.asIntN(64, value));
    else if (number === 3) response.created = value === 1n;
    else if (number === 4) response.canceled = value === 1n;
    else if (number === 5) response.compactRevision = Number(value);
    else if (number === 6) response.cancelReason = utf8FromBytes(bytes);
    else if (number === 7) response.fragment = value === 1n;
    else if (number === 11) response.events.push(decodeEvent(bytes));
    else throw new Error(`field ${number}`);
  }
  return response;
}

function decodeEvent(message: Uint8Array): DecodedEvent {
  let type = 0;
  let keyValue = new Uint8Array(0);
  let previous: Uint8Array | undefined;
  for (const { number, value, bytes } of fieldsOf(message)) {
    if (number === 1) type = Number(value);
    else if (number === 2) keyValue = bytes as Uint8Array<ArrayBuffer>;
    else if (number === 3) previous = bytes;
  }
  return { type, keyValue, previous };
}

/** Returns `key@mod_revision` of an encoded KeyValue. */
export function nameOf(keyValue: Uint8Array): string {
  let key = '';
  let mod = 0;
  for (const { number, value, bytes } of fieldsOf(keyValue)) {
    if (number === 1) key = latin1FromBytes(bytes);
    else if (number === 3) mod = Number(value);
  }
  return `${key}@${mod}`;
}

export function modRevisionOf(keyValue: Uint8Array): number {
  for (const { number, value } of fieldsOf(keyValue)) if (number === 3) return Number(value);
  return 0;
}

/** This output is full when it has `capacity` responses, until the test has read them all. */
export class TestOutput implements WatchOutput {
  capacity: number;
  private readonly queue: Uint8Array[] = [];
  private callback: (() => void) | undefined = undefined;
  private isFull = false;
  private hasBackpressure = false;
  /** It is true when `hasCapacity` returned false because of backpressure. */
  private needsDrainCallback = false;
  /** It is true while further fragments of a response must follow. */
  private isInFragments = false;

  constructor(capacity = Number.POSITIVE_INFINITY) {
    this.capacity = capacity;
  }

  send(head: Uint8Array, body: Uint8Array): boolean {
    const message = concatBytes([head, body]);
    if (this.isFull && !this.isInFragments) throw new Error('sent to a full output');
    this.isInFragments = decodeResponse(message).fragment;
    this.queue.push(message);
    this.isFull = this.queue.length >= this.capacity;
    return !this.isFull;
  }

  hasCapacity(): boolean {
    this.needsDrainCallback ||= this.hasBackpressure;
    return !this.isFull && !this.hasBackpressure;
  }

  /** Simulates that all streams together exceed their limit. When that ends, the drain callback runs if it is due. */
  setBackpressure(hasBackpressure: boolean): void {
    this.hasBackpressure = hasBackpressure;
    if (hasBackpressure || !this.needsDrainCallback) return;
    this.needsDrainCallback = false;
    this.callback?.();
  }

  onDrain(callback: () => void): void {
    this.callback = callback;
  }

  /** Reads up to `count` responses. Calls the drain callback when a full output becomes empty. */
  read(count = Number.POSITIVE_INFINITY): DecodedResponse[] {
    const responses = this.queue.splice(0, count).map(decodeResponse);
    if (this.isFull && this.queue.length === 0) {
      this.isFull = false;
      this.callback?.();
    }
    return responses;
  }
}

export type CreateFields = Partial<Omit<WatchCreate, 'key' | 'rangeEnd'>> & { key?: string; rangeEnd?: string };

export function createRequest({ key = 'foo', rangeEnd = '', ...rest }: CreateFields = {}): WatchCreate {
  const defaults = { startRevision: 0, progressNotify: false, filters: [], prevKv: false, watchId: 0, fragment: false };
  return { ...defaults, ...rest, key: latin1ToBytes(key), rangeEnd: latin1ToBytes(rangeEnd) };
}
