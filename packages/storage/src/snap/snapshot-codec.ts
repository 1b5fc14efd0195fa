import {
  cursor,
  DecodeError,
  readBytes,
  readUint,
  readUint32,
  snapshotLength,
  varintLength,
  writeSnapshot,
  writeVarint,
} from '@quorate/api';
import { allocateUnsafe, CodedError, crc32c, emptyBytes } from '@quorate/base';
import { decodeConfState, onlyOnce, skipUnknownField } from '../wal/raft-codec.ts';
import type { ConfState } from '../wal/types.ts';

/**
 * The state machine at an index, as raft passes it on. `data` is the membership tree for old versions of etcd; the
 * content of the store is in the database.
 */
export interface Snapshot {
  readonly data: Uint8Array;
  readonly metadata: { readonly confState: ConfState; readonly index: number; readonly term: number };
}

/**
 * `snap/empty`: bytes, data or checksum are missing; `snap/crc-mismatch`; `snap/corrupt`: the bytes are not the
 * expected message.
 */
export type SnapshotErrorCode = 'snap/empty' | 'snap/crc-mismatch' | 'snap/corrupt';

const snapshotError = (code: SnapshotErrorCode, message: string, cause?: unknown): CodedError<SnapshotErrorCode> =>
  new CodedError(code, message, { cause, damage: { kind: 'unusable', place: 'snapshot' } });

/**
 * The content of a `.snap` file:
 *
 *     snappb.snapshot  { 1: uint32 crc, 2: bytes data }          08 crc | 12 length data      crc = crc32c(0, data)
 *     data = raftpb.Snapshot { 1: bytes data, 2: metadata }      0a length data | 12 length metadata
 *     metadata { 1: ConfState, 2: uint64 index, 3: uint64 term } 0a length confState | 10 index | 18 term
 */
export function encodeSnapshotFile(snapshot: Snapshot): Uint8Array {
  const inner = snapshotLength(snapshot);
  // The checksum stands before the data that it covers, so the code reserves 5 bytes, its longest form.
  const start = 1 + 5 + 1 + varintLength(inner);
  const bytes = allocateUnsafe(start + inner);
  writeSnapshot(snapshot, bytes, start);
  const crc = crc32c(0, bytes, start);
  const begin = 5 - varintLength(crc);
  bytes[begin] = 0x08;
  const afterCrc = writeVarint(crc, bytes, begin + 1);
  bytes[afterCrc] = 0x12;
  writeVarint(inner, bytes, afterCrc + 1);
  return bytes.subarray(begin);
}

/** Decodes a snapshot whose data is a view of `bytes`. @throws CodedError of a {@link SnapshotErrorCode} */
export function decodeSnapshotFile(bytes: Uint8Array): Snapshot {
  if (bytes.length === 0) throw emptySnapshot();
  try {
    let crc = 0;
    let data = emptyBytes;
    for (let position = 0; position < bytes.length; position = cursor.position) {
      const tag = bytes[position++] as number;
      if (tag === 0x08) crc = readUint32(bytes, position, bytes.length);
      else if (tag === 0x12) data = readBytes(bytes, position, bytes.length);
      else skipUnknownField(bytes, position - 1, bytes.length);
    }
    if (data.length === 0 || crc === 0) throw emptySnapshot();
    if (crc32c(0, data) !== crc) throw snapshotError('snap/crc-mismatch', 'snap: crc mismatch');
    return decodeSnapshot(data);
  } catch (error) {
    if (error instanceof DecodeError) throw snapshotError('snap/corrupt', `snap: ${error.message}`, error);
    throw error;
  }
}

function decodeSnapshot(bytes: Uint8Array): Snapshot {
  let data = emptyBytes;
  let metadata: Uint8Array | undefined;
  for (let position = 0; position < bytes.length; position = cursor.position) {
    const tag = bytes[position++] as number;
    if (tag === 0x0a) data = readBytes(bytes, position, bytes.length);
    else if (tag === 0x12) metadata = onlyOnce(metadata, readBytes(bytes, position, bytes.length));
    else skipUnknownField(bytes, position - 1, bytes.length);
  }
  return { data, metadata: decodeMetadata(metadata ?? emptyBytes) };
}

function decodeMetadata(bytes: Uint8Array): Snapshot['metadata'] {
  let confState: Uint8Array | undefined;
  let index = 0;
  let term = 0;
  for (let position = 0; position < bytes.length; position = cursor.position) {
    const tag = bytes[position++] as number;
    if (tag === 0x0a) confState = onlyOnce(confState, readBytes(bytes, position, bytes.length));
    else if (tag === 0x10) index = readUint(bytes, position, bytes.length);
    else if (tag === 0x18) term = readUint(bytes, position, bytes.length);
    else skipUnknownField(bytes, position - 1, bytes.length);
  }
  return { confState: decodeConfState(confState ?? emptyBytes), index, term };
}

function emptySnapshot(): CodedError<SnapshotErrorCode> {
  return snapshotError('snap/empty', 'snap: empty snapshot');
}
