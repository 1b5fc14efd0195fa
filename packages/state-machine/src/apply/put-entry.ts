import { cursor, readInt64, varintLength } from '@quorate/api';
import { PutCall } from '../mvcc/put-call.ts';
import { readShortLength } from './short-length.ts';

/**
 * Decodes the most frequent log entry without creating objects: an InternalRaftRequest with a put and a header, exactly
 * as members encode it.
 *
 *     22 len | 0a len key  12 len value  18 lease  20 prev_kv  28 ignore_value  30 ignore_lease
 *     a2 06 len | 08 id                (zero fields are omitted)
 *
 * The generated codec decodes all other forms. `bench/store.mjs` measures both ways.
 */
export class PutEntry {
  readonly call = new PutCall();
  idHigh = 0;
  idLow = 0;

  /** Returns false when the entry has another form. The fields are not valid then. */
  read(data: Uint8Array): boolean {
    if (data[0] !== 0x22) return false;
    const length = readShortLength(data, 1);
    if (length < 0) return false;
    const start = 1 + varintLength(length);
    const end = start + length;
    return end <= data.length && this.readHeader(data, end) && this.readPut(data, start, end);
  }

  private readPut(data: Uint8Array, start: number, end: number): boolean {
    const { call } = this;
    call.key = call.value = data;
    call.keyStart = call.keyEnd = call.valueStart = call.valueEnd = 0;
    call.lease = 0n;
    call.prevKv = call.ignoreValue = call.ignoreLease = false;
    let lastTag = 0;
    for (let position = start; position < end; ) {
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
