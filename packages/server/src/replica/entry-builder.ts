import { etcdserverpb, writeVarint, writeVarintHalves } from '@quorate/api';
import { allocateUnsafe } from '@quorate/base';
import type { EntryEncoder } from '@quorate/replica/core';
import type { Identity } from '@quorate/state-machine';

/** A larger slab would be in use for so long that it reaches the old generation, which V8 seldom collects. */
const slabBytes = 64 * 1024;
/** Longer entries have memory of their own, so that they do not waste the rest of a slab. */
const sharedBytesMax = 16 * 1024;

/**
 * The largest size of the header with an id: the tag of field 100, its length, the tag of field 1, and a varint of ten
 * bytes.
 */
const headerBytesMax = 2 + 1 + 1 + 10;

/**
 * Encodes an InternalRaftRequest around the bytes of a client's request, without decoding them:
 *
 * ```
 * | tag of the request's field | length | request bytes | tag of field 100 | length | tag 1, id |
 * ```
 *
 * The request is copied once, from the socket's buffer into a slab, which the raft log keeps. Many short entries share
 * one slab.
 */
export class EntryBuilder implements EntryEncoder<Identity> {
  private slab = allocateUnsafe(slabBytes);
  private position = 0;

  /**
   * @param field the request's field number in InternalRaftRequest, for example 4 for a put.
   * @returns a view on a slab. The caller owns it; the builder never writes to it again.
   */
  encode(field: number, request: Uint8Array, idHigh: number, idLow: number, identity?: Identity): Uint8Array {
    if (identity !== undefined)
      return encodeWithIdentity(field, request, (BigInt(idHigh) << 32n) | BigInt(idLow), identity);
    const sizeMax = request.length + 5 + 5 + headerBytesMax;
    if (sizeMax > sharedBytesMax) {
      const target = allocateUnsafe(sizeMax);
      return target.subarray(0, writeRequest(target, 0, field, request, idHigh, idLow));
    }
    if (this.position + sizeMax > this.slab.length) {
      this.slab = allocateUnsafe(slabBytes);
      this.position = 0;
    }
    const start = this.position;
    this.position = writeRequest(this.slab, start, field, request, idHigh, idLow);
    return this.slab.subarray(start, this.position);
  }
}

/** Returns the position after the encoded request. */
function writeRequest(
  target: Uint8Array,
  start: number,
  field: number,
  request: Uint8Array,
  idHigh: number,
  idLow: number,
): number {
  let position = writeVarint(((field << 3) | 2) >>> 0, target, start);
  position = writeVarint(request.length, target, position);
  target.set(request, position);
  position += request.length;
  // Field 100, wire type 2; then RequestHeader { 1: ID }.
  target[position++] = 0xa2;
  target[position++] = 0x06;
  const lengthAt = position++;
  target[position++] = 0x08;
  position = writeVarintHalves(idLow, idHigh, target, position);
  target[lengthAt] = position - lengthAt - 1;
  return position;
}

/** Adds the user to the header, for members that check permissions when they apply the entry. */
function encodeWithIdentity(field: number, request: Uint8Array, id: bigint, identity: Identity): Uint8Array {
  const { RequestHeader } = etcdserverpb;
  const header = RequestHeader.encode(RequestHeader.create({ id, ...identity }));
  const target = allocateUnsafe(request.length + header.length + 4 * 5);
  let position = writeVarint(((field << 3) | 2) >>> 0, target, 0);
  position = writeVarint(request.length, target, position);
  target.set(request, position);
  position = writeVarint((100 << 3) | 2, target, position + request.length);
  position = writeVarint(header.length, target, position);
  target.set(header, position);
  return target.subarray(0, position + header.length);
}
