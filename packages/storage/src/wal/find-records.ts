import { cursor, readUint32 } from '@quorate/api';
import { allocateUnsafe, attempt, type Clock, type DiskFile, equalBytes, readUint32LE } from '@quorate/base';
import { RecordType } from './record-encoder.ts';
import { type ReadStart, RecordReader } from './record-reader.ts';
import { walError } from './wal-error.ts';

const windowBytes = 256 * 1024;
/** The length field of a frame, and the type and the checksum of its record. */
const headBytes = 16;
/** The unused part of a segment has only zeros. The search ends after this many. */
const zeroBytesMax = 8 * 1024 * 1024;

/** The place after a record whose own data cannot be checked, because the checksum before it is lost. */
export interface FoundRecords extends ReadStart {
  /** That record has no data, and shows that the log before it was durable. */
  readonly followsSyncMark: boolean;
}

/**
 * Searches a segment for the records that follow damage. Each record stores the running checksum, so two intact records
 * in a row prove each other.
 */
export async function findRecords(file: DiskFile, from: number, clock: Clock): Promise<FoundRecords | undefined> {
  const size = file.size();
  const bytes = allocateUnsafe(windowBytes + headBytes);
  const zeros = new Uint8Array(bytes.length);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  // A wrong length may have led the reader to any position.
  for (
    let base = from - (from % 8), zerosFrom = from;
    base < size && base - zerosFrom < zeroBytesMax;
    base += windowBytes
  ) {
    const end = Math.min(windowBytes, (await file.read(bytes, base)) - headBytes + 1);
    if (equalBytes(bytes, zeros)) continue;
    for (let at = nextNonZero(view, 0, end); at < end; at = nextNonZero(view, at + 8, end)) {
      zerosFrom = base + at;
      const found = bytes[at + 8] === 0x08 ? afterRecord(bytes, at, base) : undefined;
      if (found !== undefined && found.position < size && (await isRecordAt(file, found, clock))) return found;
    }
  }
  return undefined;
}

/** Frames begin at multiples of 8, with a length that is not 0. */
function nextNonZero(view: DataView, from: number, end: number): number {
  let at = from;
  while (at < end && view.getUint32(at, true) === 0) at += 8;
  return at;
}

function afterRecord(bytes: Uint8Array, at: number, base: number): FoundRecords | undefined {
  const length = readUint32LE(bytes, at);
  const pad = -length & 7;
  if (readUint32LE(bytes, at + 4) !== (pad === 0 ? 0 : (0x80 | pad) * 2 ** 24) || bytes[at + 10] !== 0x10)
    return undefined;
  const crc = attempt(() => readUint32(bytes, at + 11, at + headBytes));
  if (crc === undefined) return undefined;
  const followsSyncMark = bytes[at + 9] === RecordType.crc && cursor.position === at + 8 + length;
  return { position: base + at + 8 + length + pad, crc, followsSyncMark };
}

async function isRecordAt(file: DiskFile, start: ReadStart, clock: Clock): Promise<boolean> {
  let isFound = false;
  await new RecordReader([file], clock, start).readAll(() => {
    isFound = true;
    throw walError('wal/closed', 'one record is enough');
  });
  return isFound;
}

/**
 * Tells whether the log was durable beyond the position at which its records seem to end. A crash can leave a part of
 * the last write there, but not the mark with which a later write begins.
 */
export async function hasLaterWrite(file: DiskFile, position: number, clock: Clock): Promise<boolean> {
  let hasMark = false;
  for (let from = position; !hasMark;) {
    const found = await findRecords(file, from, clock);
    if (found === undefined) return false;
    hasMark = found.followsSyncMark;
    const end = await new RecordReader([file], clock, found).readAll(({ type }) => {
      hasMark ||= type === RecordType.crc;
    });
    from = end.position;
  }
  return true;
}
