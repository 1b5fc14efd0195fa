import { cursor, readUint32 } from '@quorate/api';
import { attempt, crc32c, equalBytes, type InspectedFile, readUint32LE } from '@quorate/base';
import { decodeEntry, decodeHardState, decodeWalSnapshot, type HardState } from '@quorate/storage';

const types = { entry: 2, state: 3, checksum: 4, snapshot: 5 } as const;

/** The stored bytes of a file that no longer exists. */
export const missingBytes = new Uint8Array(0);

/** A record as the member has written it. */
interface WrittenRecord {
  readonly type: number;
  readonly data: Uint8Array;
  readonly isHit: boolean;
}

/** What a sequence of records says. */
export interface LogPart {
  /** The part has all entries from this one on. */
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly state: HardState | undefined;
  readonly snapshotIndex: number;
}

/** What damage has done to a log. */
export interface LogHits {
  readonly isHit: boolean;
  /** The log as the member has written it. */
  readonly written: LogPart;
  /** The records after the last damage that a reader can check. */
  readonly rest: LogPart;
  /** No later write shows that the last damage is not a torn write. */
  readonly looksTorn: boolean;
  /** Damaged bytes follow the last record. */
  readonly hasGarbage: boolean;
}

/** Compares the segments, in their order, with what the member has written. It uses no reader of the product. */
export function findLogHits(segments: readonly InspectedFile[]): LogHits {
  const records: WrittenRecord[] = [];
  let hasGarbage = false;
  for (const file of segments) {
    const end = readRecords(file, records);
    hasGarbage = !equalBytes(file.stored.subarray(end), file.written.subarray(end, file.stored.length));
  }
  const lastHit = records.findLastIndex(({ isHit }) => isHit);
  const last = segments.at(-1)?.stored ?? missingBytes;
  const isLastEmpty = last !== missingBytes && last.every((byte) => byte === 0);
  const after = records.slice(lastHit + 1);
  return {
    isHit: lastHit >= 0,
    written: partOf(records),
    // The checksum of a record depends on the record before it.
    rest: partOf(lastHit < 0 ? records : after.slice(1)),
    looksTorn: lastHit >= 0 && !isLastEmpty && !after.slice(0, -1).some(({ type }) => type === types.checksum),
    hasGarbage,
  };
}

/** Stops at the zeros or the torn write at the end. @returns that position */
function readRecords({ stored, written }: InspectedFile, records: WrittenRecord[]): number {
  let crc = 0;
  for (let at = 0; ;) {
    const length = at + 8 > written.length ? 0 : readUint32LE(written, at);
    const next = at + 8 + length + (-length & 7);
    if (length < 4 || next > written.length) return at;
    const record = attempt(() => decodeRecord(written.subarray(at + 8, at + 8 + length)));
    if (record === undefined || (at > 0 && crc32c(crc, record.data) !== record.crc)) return at;
    records.push({ ...record, isHit: !equalBytes(stored.subarray(at, next), written.subarray(at, next)) });
    [at, crc] = [next, record.crc];
  }
}

function decodeRecord(bytes: Uint8Array): { type: number; crc: number; data: Uint8Array } | undefined {
  if (bytes[0] !== 0x08 || bytes[2] !== 0x10) return undefined;
  const crc = readUint32(bytes, 3, bytes.length);
  if (cursor.position < bytes.length) readUint32(bytes, cursor.position + 1, bytes.length);
  return { type: bytes[1] as number, crc, data: bytes.subarray(cursor.position) };
}

function partOf(records: readonly WrittenRecord[]): LogPart {
  let [firstIndex, lastIndex, snapshotIndex] = [Number.POSITIVE_INFINITY, 0, 0];
  let state: HardState | undefined;
  const terms = new Map<number, number>();
  for (const { type, data } of records) {
    if (type === types.state) state = decodeHardState(data);
    else if (type === types.entry) {
      const { index, term } = decodeEntry(data, 0, data.length);
      firstIndex = index > lastIndex + 1 ? index : Math.min(firstIndex, index);
      lastIndex = index;
      terms.set(index, term);
    } else if (type === types.snapshot) {
      const { index, term } = decodeWalSnapshot(data);
      snapshotIndex = Math.max(snapshotIndex, index);
      // A snapshot from the leader replaces the entries.
      if (index > lastIndex || (terms.get(index) ?? term) !== term)
        [firstIndex, lastIndex] = [Number.POSITIVE_INFINITY, index];
    }
  }
  return { firstIndex, lastIndex, state, snapshotIndex };
}
