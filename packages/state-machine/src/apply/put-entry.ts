import { cursor, readInt64, readIntSaturated, varintLength } from '@quorate/api';
import { PutCall } from '../mvcc/put-call.ts';
import { readShortLength } from './short-length.ts';

/**
 * Decodes the most frequent log entry without creating objects: an InternalRaftRequest with a put and a header, exactly
 * as members encode it.
 *
 *     22 len | 0a len key  12 len value  18 lease  20 prev_kv  28 ignore_value  30 ignore_lease
 *     a2 06 len | 08 id                (zero fields are omitted)
 *
 * It also decodes a guarded put, with which Kubernetes writes. That is a transaction that compares one mod revision for
 * equality, and then has one put or else at most one range:
 *
 *     32 len | 0a len (10 02  1a len key  30 mod_revision)  12 len (12 len put)  1a len (0a len range)
 *     a2 06 len | 08 id
 *
 * The generated codec decodes all other forms. `bench/store.ts` measures both ways.
 */
export class PutEntry {
  readonly call = new PutCall();
  /** The compare of a guarded put. Its key is a part of the entry. */
  readonly guard = { keyStart: 0, keyEnd: 0, modRevision: 0 };
  idHigh = 0;
  idLow = 0;
  /** The content of the field that {@link enter} has found last. */
  private start = 0;
  private end = 0;

  /** Returns false when the entry has another form. The fields are not valid then. */
  read(data: Uint8Array): boolean {
    return this.enter(data, 0, 0x22) && this.readHeader(data, this.end) && this.readPut(data, this.start, this.end);
  }

  /** Does the same for a guarded put. It skips the range, so the result is only of use if the compare holds. */
  readGuarded(data: Uint8Array): boolean {
    if (!this.enter(data, 0, 0x32) || !this.readHeader(data, this.end)) return false;
    const txnEnd = this.end;
    if (!this.enter(data, this.start, 0x0a)) return false;
    const compareEnd = this.end;
    if (!this.readGuard(data, this.start, compareEnd) || !this.enterOperation(data, compareEnd, 0x12, 0x12))
      return false;
    if (!this.readPut(data, this.start, this.end)) return false;
    return this.end === txnEnd || (this.enterOperation(data, this.end, 0x1a, 0x0a) && this.end === txnEnd);
  }

  /** Tells whether a whole field with this tag begins at the position. */
  private enter(data: Uint8Array, position: number, tag: number): boolean {
    const length = data[position] === tag ? readShortLength(data, position + 1) : -1;
    if (length < 0) return false;
    this.start = position + 1 + varintLength(length);
    this.end = this.start + length;
    return this.end <= data.length;
  }

  /** Enters a RequestOp of this branch, and then its request, which must be its only field. */
  private enterOperation(data: Uint8Array, position: number, branchTag: number, requestTag: number): boolean {
    if (!this.enter(data, position, branchTag)) return false;
    const { start, end } = this;
    return this.enter(data, start, requestTag) && this.end === end;
  }

  private readGuard(data: Uint8Array, start: number, end: number): boolean {
    if (data[start] !== 0x10 || data[start + 1] !== 0x02 || !this.enter(data, start + 2, 0x1a)) return false;
    if (this.end >= end || data[this.end] !== 0x30) return false;
    const { guard } = this;
    guard.keyStart = this.start;
    guard.keyEnd = this.end;
    guard.modRevision = readIntSaturated(data, this.end + 1, end);
    return cursor.position === end;
  }

  private readPut(data: Uint8Array, start: number, end: number): boolean {
    const { call } = this;
    call.key = call.value = data;
    call.keyStart = call.keyEnd = call.valueStart = call.valueEnd = 0;
    call.lease = 0n;
    call.prevKv = call.ignoreValue = call.ignoreLease = false;
    let lastTag = 0;
    for (let position = start; position < end;) {
      const tag = data[position++] as number;
      if (tag <= lastTag) return false;
      lastTag = tag;
      if (tag === 0x0a || tag === 0x12) {
        const length = readShortLength(data, position);
        if (length < 0) return false;
        position += varintLength(length);
        if (position + length > end) return false;
        if (tag === 0x0a) {
          call.keyStart = position;
          call.keyEnd = position + length;
        } else {
          call.valueStart = position;
          call.valueEnd = position + length;
        }
        position += length;
      } else if (tag === 0x18) {
        call.lease = readInt64(data, position, end);
        position = cursor.position;
      } else {
        const flag = data[position++];
        if (flag !== 1 || position > end) return false;
        if (tag === 0x20) call.prevKv = true;
        else if (tag === 0x28) call.ignoreValue = true;
        else if (tag === 0x30) call.ignoreLease = true;
        else return false;
      }
    }
    return true;
  }

  /**
   * Decodes the header, which must be the last field and have only the id. With auth enabled it also has a user, and
   * the generated codec decodes it.
   */
  private readHeader(data: Uint8Array, start: number): boolean {
    if (data[start] !== 0xa2 || data[start + 1] !== 0x06 || data[start + 3] !== 0x08) return false;
    const end = start + 3 + (data[start + 2] as number);
    if (end !== data.length) return false;
    let low = 0;
    let high = 0;
    let position = start + 4;
    for (let shift = 0; ; shift += 7) {
      if (position >= end || shift > 63) return false;
      const byte = data[position++] as number;
      if (shift < 28) low |= (byte & 0x7f) << shift;
      else if (shift === 28) {
        low |= (byte & 0x0f) << 28;
        high = (byte & 0x7f) >>> 4;
      } else high |= (byte & 0x7f) << (shift - 32);
      if (byte < 0x80) break;
    }
    this.idLow = low >>> 0;
    this.idHigh = high >>> 0;
    return position === end;
  }
}
