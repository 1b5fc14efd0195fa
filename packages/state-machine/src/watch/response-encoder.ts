import { varintLength, type WatchId, writeVarint, writeVarint64 } from '@quorate/api';
import { allocateUnsafe, assert, utf8ToBytes } from '@quorate/base';
import { EventType, type StoreEvent } from '../mvcc/contract.ts';
import { type HeaderWriter, headerBytesMax } from './response-header.ts';

/*
 * This is etcdserverpb.WatchResponse, with its fields in tag order and without zero fields:
 *
 *     0a len header | 10 watch_id | 18 01 created | 20 01 canceled | 28 compact_revision
 *                   | 32 len cancel_reason | 38 01 fragment
 *     then per event: 5a len ( 08 01 if DELETE | 12 len KeyValue | 1a len previous KeyValue )
 *
 * The head is everything up to `fragment`, and the body is the events. A body is encoded once and shared by all
 * watchers that get its events.
 */

export interface ControlFields {
  readonly created?: boolean;
  readonly canceled?: boolean;
  readonly compactRevision?: number;
  readonly cancelReason?: string;
}

const slabBytes = 32 * 1024;

/** No head without a cancel reason is larger. It has the header, the watch id and the small fields. */
export const headBytesMax = 2 + headerBytesMax + 11 + 2 + 2 + 11 + 2;

/** Encodes responses into shared slabs, so that a small response needs no memory allocation of its own. */
export class ResponseEncoder {
  private readonly writeHeader: HeaderWriter;
  private slab = allocateUnsafe(slabBytes);
  private used = 0;

  constructor(writeHeader: HeaderWriter) {
    this.writeHeader = writeHeader;
  }

  /** Encodes the head of a response with events and appends `body`. */
  eventResponse(revision: number, watchId: WatchId, fragment: boolean, body: Uint8Array): Uint8Array {
    const slab = this.reserve(headBytesMax + body.length);
    const start = this.used;
    let at = this.writeStart(slab, start, revision, watchId);
    if (fragment) {
      slab[at++] = 0x38;
      slab[at++] = 1;
    }
    slab.set(body, at);
    this.used = at + body.length;
    return slab.subarray(start, this.used);
  }

  /** Encodes a response without events. */
  control(revision: number, watchId: WatchId, fields: ControlFields): Uint8Array {
    const reason = fields.cancelReason === undefined ? undefined : utf8ToBytes(fields.cancelReason);
    const slab = this.reserve(headBytesMax + (reason === undefined ? 0 : reason.length + 11));
    const start = this.used;
    let at = this.writeStart(slab, start, revision, watchId);
    if (fields.created === true) {
      slab[at++] = 0x18;
      slab[at++] = 1;
    }
    if (fields.canceled === true) {
      slab[at++] = 0x20;
      slab[at++] = 1;
    }
    if (fields.compactRevision !== undefined && fields.compactRevision !== 0) {
      slab[at++] = 0x28;
      at = writeVarint(fields.compactRevision, slab, at);
    }
    if (reason !== undefined && reason.length > 0) {
      slab[at++] = 0x32;
      at = writeVarint(reason.length, slab, at);
      slab.set(reason, at);
      at += reason.length;
    }
    this.used = at;
    return slab.subarray(start, at);
  }

  /**
   * Returns uninitialized memory of the given size, which the caller must fill. A large block is not part of a slab.
   */
  allocate(bytes: number): Uint8Array {
    if (bytes > slabBytes / 8) return allocateUnsafe(bytes);
    const slab = this.reserve(bytes);
    const start = this.used;
    this.used = start + bytes;
    return slab.subarray(start, this.used);
  }

  private reserve(bytes: number): Uint8Array {
    if (this.used + bytes > this.slab.length) {
      this.slab = allocateUnsafe(Math.max(slabBytes, bytes));
      this.used = 0;
    }
    return this.slab;
  }

  private writeStart(slab: Uint8Array, start: number, revision: number, watchId: WatchId): number {
    let at = this.writeHeader(revision, slab, start + 2);
    const headerBytes = at - start - 2;
    assert(headerBytes <= headerBytesMax, 'a response header fits its one-byte length');
    slab[start] = 0x0a;
    slab[start + 1] = headerBytes;
    if (watchId !== 0) {
      slab[at++] = 0x10;
      at = typeof watchId === 'number' ? writeVarint(watchId, slab, at) : writeVarint64(watchId, slab, at);
    }
    return at;
  }
}

/** Encodes events as they appear in a response, each with its previous key-value if there is one. */
export function encodeEvents(
  events: readonly StoreEvent[],
  previous: readonly (Uint8Array | undefined)[] | undefined,
  memory: Pick<ResponseEncoder, 'allocate'>,
): Uint8Array {
  let size = 0;
  for (let i = 0; i < events.length; i++) {
    const inner = eventBytes(events[i] as StoreEvent, previous?.[i]);
    size += 1 + varintLength(inner) + inner;
  }
  const body = memory.allocate(size);
  let at = 0;
  for (let i = 0; i < events.length; i++) {
    const event = events[i] as StoreEvent;
    const before = previous?.[i];
    body[at++] = 0x5a;
    at = writeVarint(eventBytes(event, before), body, at);
    if (event.type !== EventType.put) {
      body[at++] = 0x08;
      body[at++] = event.type;
    }
    at = writeBytes(0x12, event.keyValue, body, at);
    if (before !== undefined) at = writeBytes(0x1a, before, body, at);
  }
  return body;
}

/** Encodes the bytes before the key-value of an event that has no previous key-value. */
export function encodeEventPrefix(event: StoreEvent, encoder: ResponseEncoder): Uint8Array {
  const inner = eventBytes(event, undefined);
  const type = event.type === EventType.put ? 0 : 2;
  const prefix = encoder.allocate(1 + varintLength(inner) + type + 1 + varintLength(event.keyValue.length));
  prefix[0] = 0x5a;
  let at = writeVarint(inner, prefix, 1);
  if (type !== 0) {
    prefix[at++] = 0x08;
    prefix[at++] = event.type;
  }
  prefix[at++] = 0x12;
  writeVarint(event.keyValue.length, prefix, at);
  return prefix;
}

function eventBytes(event: StoreEvent, previous: Uint8Array | undefined): number {
  const type = event.type === EventType.put ? 0 : 2;
  const keyValue = 1 + varintLength(event.keyValue.length) + event.keyValue.length;
  return type + keyValue + (previous === undefined ? 0 : 1 + varintLength(previous.length) + previous.length);
}

function writeBytes(tag: number, bytes: Uint8Array, target: Uint8Array, position: number): number {
  target[position] = tag;
  const at = writeVarint(bytes.length, target, position + 1);
  target.set(bytes, at);
  return at + bytes.length;
}

/**
 * Splits a body between events into fragments that share its memory. Each fragment has at least one event and as many
 * as fit below `fragmentBytes`.
 */
export function splitBody(body: Uint8Array, fragmentBytes: number): Uint8Array[] {
  const fragments: Uint8Array[] = [];
  let start = 0;
  let end = 0;
  while (end < body.length) {
    const next = eventEnd(body, end);
    if (end > start && next - start >= fragmentBytes) {
      fragments.push(body.subarray(start, end));
      start = end;
    }
    end = next;
  }
  if (end > start) fragments.push(body.subarray(start, end));
  return fragments;
}

/** Returns the end of the event that starts at `position`. */
function eventEnd(body: Uint8Array, position: number): number {
  let at = position + 1;
  let length = 0;
  for (let scale = 1; ; scale *= 0x80) {
    const byte = body[at++] as number;
    length += (byte & 0x7f) * scale;
    if (byte < 0x80) return at + length;
  }
}
