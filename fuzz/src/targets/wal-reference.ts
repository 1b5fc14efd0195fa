import { DecodeError, raftpb, walpb } from '@quorate/api';
import { equalBytes } from '@quorate/base';
import { rejectUnusualFields } from './reject-unusual-fields.ts';
import { simpleCrc32c } from './simple-crc32c.ts';

/** A file of a log directory. */
export interface LogFile {
  readonly name: string;
  readonly bytes: Uint8Array;
}

/** A record `bytes[start, end)` in its frame, and the position of the next frame. */
export interface Frame {
  readonly start: number;
  readonly end: number;
  readonly next: number;
}

export interface ReferenceContent {
  /** The expected error code; undefined for a clean end. */
  error: string | undefined;
  readonly entries: raftpb.Entry[];
  hardState: { term: number; vote: bigint; commit: number };
  metadata: Uint8Array | undefined;
  lastIndex: number;
  hasSnapshot: boolean;
}

class ReadError extends Error {
  readonly code: string;

  constructor(code: string) {
    super(code);
    this.code = code;
  }
}

export const segmentPattern = /^([0-9a-f]{16})-([0-9a-f]{16})\.wal$/;

/** Returns the frame at `position`; undefined at the end of the file or of the written part. */
export function frameAt(bytes: Uint8Array, position: number): Frame | undefined {
  if (position === bytes.length) return undefined;
  if (bytes.length - position < 8) throw new ReadError('wal/unexpected-eof');
  const field = new DataView(bytes.buffer, bytes.byteOffset).getBigUint64(position, true);
  if (field === 0n) return undefined;
  const pad = field >> 63n === 1n ? Number((field >> 56n) & 7n) : 0;
  const start = position + 8;
  const end = start + Number(field & 0xff_ffff_ffff_ffffn);
  if (end + pad > bytes.length) throw new ReadError('wal/unexpected-eof');
  return { start, end, next: end + pad };
}

/** No real log reaches numbers above the safe integers. */
function isSegment(name: string): boolean {
  return (
    segmentPattern.test(name) && Math.max(Number(`0x${name.slice(0, 16)}`), Number(`0x${name.slice(17, 33)}`)) < 2 ** 53
  );
}

/** Returns the segments from the last one that begins at index 0, and throws when one is missing. */
function segmentsOf(files: readonly LogFile[]): LogFile[] {
  const names = files.map(({ name }) => name).filter(isSegment);
  const first = names.sort().findLastIndex((name) => BigInt(`0x${name.slice(17, 33)}`) === 0n);
  const chosen = first < 0 ? [] : names.slice(first);
  const sequences = chosen.map((name) => BigInt(`0x${name.slice(0, 16)}`));
  if (chosen.length === 0 || sequences.some((sequence, i) => sequence !== (sequences[0] as bigint) + BigInt(i)))
    throw new ReadError('wal/not-found');
  return chosen.map((name) => files.find((file) => file.name === name) as LogFile);
}

/**
 * Returns whether a sector of zeros in the last file explains a bad record, because a power loss leaves whole sectors
 * unwritten.
 */
function isTorn(bytes: Uint8Array, { start, next }: Frame): boolean {
  for (let at = start; at < next;) {
    const end = Math.min(next, (Math.floor(at / 512) + 1) * 512);
    if (bytes.subarray(at, end).every((byte) => byte === 0)) return true;
    at = end;
  }
  return false;
}

/**
 * The reference reader of a log. It follows the description of the format, is slow, and shares only the error codes
 * with the product.
 */
export function readReference(files: readonly LogFile[]): ReferenceContent {
  const hardState = { term: 0, vote: 0n, commit: 0 };
  const content: ReferenceContent = {
    error: undefined,
    entries: [],
    hardState,
    metadata: undefined,
    lastIndex: 0,
    hasSnapshot: false,
  };
  try {
    let crc = 0;
    const segments = segmentsOf(files);
    for (const [i, { bytes }] of segments.entries()) {
      for (let frame = frameAt(bytes, 0); frame !== undefined; frame = frameAt(bytes, frame.next)) {
        try {
          crc = applyRecord(recordIn(bytes, frame), crc, content);
        } catch (error) {
          const code = error instanceof DecodeError ? 'wal/corrupt' : (error as ReadError).code;
          const isOfRecord = code === 'wal/corrupt' || code === 'wal/crc-mismatch';
          if (isOfRecord && i === segments.length - 1 && !hasGoodCrc(bytes, frame, crc) && isTorn(bytes, frame))
            throw new ReadError('wal/unexpected-eof');
          throw new ReadError(code);
        }
      }
    }
  } catch (error) {
    if (!(error instanceof ReadError)) throw error;
    content.error = error.code;
  }
  return content;
}

function recordIn(bytes: Uint8Array, { start, end }: Frame): walpb.Record {
  rejectUnusualFields(bytes, 0, start, end);
  return walpb.Record.decode(bytes, start, end);
}

/** A record with a correct checksum was written with this content, even if it is invalid. */
function hasGoodCrc(bytes: Uint8Array, frame: Frame, before: number): boolean {
  try {
    const record = recordIn(bytes, frame);
    return record.type === 4 || simpleCrc32c(before, record.data) === record.crc;
  } catch {
    return false;
  }
}

/**
 * No checksum covers the type. An entry begins with its type of 0 to 2 and its term, and a hard state with its term.
 */
function hasWrongType({ type, data }: walpb.Record): boolean {
  const first = data[0] === 0x08 ? (data[1] ?? 0) : 0;
  if (type === 2) return data.length > 4 && first !== 0 && data[2] === 0x10 && data[3] === 0;
  if (type !== 3 || first > 2) return false;
  if (data.length > 22) return true;
  rejectUnusualFields(data, 0);
  const { term, vote } = raftpb.HardState.decode(data);
  return term === 0 && vote !== 0n;
}

/** Tells whether the last segment is empty, or has more than zeros after its frames. An opening may refuse that. */
export function mayHideRecords(files: readonly LogFile[]): boolean {
  const { bytes } = segmentsOf(files).at(-1) as LogFile;
  let end = 0;
  for (let frame = frameAt(bytes, 0); frame !== undefined; frame = frameAt(bytes, end)) end = frame.next;
  return end === 0 || bytes.subarray(end).some((byte) => byte !== 0);
}

/** @returns the running checksum after the record */
function applyRecord(record: walpb.Record, before: number, content: ReferenceContent): number {
  if (record.type === 4) {
    if (before !== 0 && record.crc !== before) throw new ReadError('wal/crc-mismatch');
    return record.crc;
  }
  if (simpleCrc32c(before, record.data) !== record.crc) throw new ReadError('wal/crc-mismatch');
  if (hasWrongType(record)) throw new ReadError('wal/corrupt');
  if (record.type !== 1) rejectUnusualFields(record.data, record.type === 5 ? 3 : 0);
  switch (record.type) {
    case 1:
      if (content.metadata !== undefined && !equalBytes(content.metadata, record.data))
        throw new ReadError('wal/metadata-conflict');
      content.metadata = record.data;
      break;
    case 2:
      applyEntry(raftpb.Entry.decode(record.data), content);
      break;
    case 3:
      content.hardState = raftpb.HardState.decode(record.data);
      break;
    case 5: {
      const { index, term } = walpb.Snapshot.decode(record.data);
      content.lastIndex = Math.max(content.lastIndex, index);
      if (index !== 0) break;
      if (term !== 0) throw new ReadError('wal/snapshot-mismatch');
      content.hasSnapshot = true;
      break;
    }
    default:
      throw new ReadError('wal/corrupt');
  }
  return record.crc;
}

function applyEntry(entry: raftpb.Entry, content: ReferenceContent): void {
  const { entries } = content;
  if (entry.type < 0 || entry.type > 2) throw new ReadError('wal/corrupt');
  if (entry.index > entries.length + 1) throw new ReadError('wal/slice-out-of-range');
  content.lastIndex = entry.index;
  if (entry.index === 0) return;
  entries.length = entry.index - 1;
  entries.push(entry);
}
