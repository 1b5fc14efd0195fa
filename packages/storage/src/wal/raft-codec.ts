import {
  confStateLength,
  cursor,
  DecodeError,
  delimitedLength,
  readBytes,
  readConfState,
  readEntry,
  readTag,
  readUint,
  readUint64,
  skipField,
  varintLength,
  varintLength64,
  WireType,
  writeConfState,
  writeField,
  writeVarint,
  writeVarint64,
} from '@quorate/api';
import { allocateUnsafe } from '@quorate/base';
import type { ConfState, Entry, HardState, WalMetadata, WalSnapshot } from './types.ts';

/**
 * The messages inside log records and snapshot files, as etcd 3.4 to 3.6 writes them: every scalar field is written,
 * even when it is zero. The decoders read missing fields as zero and skip unknown ones.
 *
 *     raftpb.Entry        1 Type enum   2 Term       3 Index    4 Data bytes (left out when empty)
 *     raftpb.HardState    1 term        2 vote       3 commit
 *     raftpb.ConfState    1 voters*     2 learners*  3 voters_outgoing*  4 learners_next*  5 auto_leave bool
 *                         (* one field for each id)
 *     walpb.Snapshot      1 index       2 term       3 ConfState (3.5+)
 *     etcdserverpb.Metadata  1 NodeID   2 ClusterID
 *     raftpb.Snapshot     1 data bytes  2 SnapshotMetadata { 1 ConfState, 2 index, 3 term }
 */

/** Decodes an entry whose data is a view of `bytes`. */
export function decodeEntry(bytes: Uint8Array, start: number, end: number): Entry {
  return readEntry(bytes, start, end, skipValue);
}

export function decodeHardState(bytes: Uint8Array): HardState {
  let term = 0;
  let vote = 0n;
  let commit = 0;
  for (let position = 0; position < bytes.length; position = cursor.position) {
    const tag = bytes[position++] as number;
    if (tag === 0x08) term = readUint(bytes, position, bytes.length);
    else if (tag === 0x10) vote = readUint64(bytes, position, bytes.length);
    else if (tag === 0x18) commit = readUint(bytes, position, bytes.length);
    else skipUnknownField(bytes, position - 1, bytes.length);
  }
  return { term, vote, commit };
}

export function encodeConfState(state: ConfState): Uint8Array {
  const bytes = allocateUnsafe(confStateLength(state));
  writeConfState(state, bytes, 0);
  return bytes;
}

export function decodeConfState(bytes: Uint8Array): ConfState {
  return readConfState(bytes, skipValue);
}

export function encodeWalSnapshot({ index, term, confState }: WalSnapshot): Uint8Array {
  const state = confState === undefined ? undefined : encodeConfState(confState);
  const size = 2 + varintLength(index) + varintLength(term);
  const bytes = allocateUnsafe(state === undefined ? size : size + fieldLength(state));
  bytes[0] = 0x08;
  let position = writeVarint(index, bytes, 1);
  bytes[position] = 0x10;
  position = writeVarint(term, bytes, position + 1);
  if (state !== undefined) writeField(0x1a, state, bytes, position);
  return bytes;
}

/**
 * Rejects a field that occurs twice. Protobuf would merge the two messages; no writer of these files produces such a
 * field, so it means damage.
 */
export function onlyOnce<Value>(before: Value | undefined, value: Value): Value {
  if (before !== undefined) throw new DecodeError('invalid-tag', cursor.position);
  return value;
}

export function decodeWalSnapshot(bytes: Uint8Array): WalSnapshot {
  let index = 0;
  let term = 0;
  let confState: ConfState | undefined;
  for (let position = 0; position < bytes.length;) {
    const tag = bytes[position++] as number;
    if (tag === 0x08) index = readUint(bytes, position, bytes.length);
    else if (tag === 0x10) term = readUint(bytes, position, bytes.length);
    else if (tag === 0x1a) {
      const field = readBytes(bytes, position, bytes.length);
      position = cursor.position;
      confState = onlyOnce(confState, decodeConfState(field));
      continue;
    } else skipUnknownField(bytes, position - 1, bytes.length);
    position = cursor.position;
  }
  return confState === undefined ? { index, term } : { index, term, confState };
}

export function encodeWalMetadata(metadata: WalMetadata): Uint8Array {
  const bytes = allocateUnsafe(2 + varintLength64(metadata.nodeId) + varintLength64(metadata.clusterId));
  bytes[0] = 0x08;
  const position = writeVarint64(metadata.nodeId, bytes, 1);
  bytes[position] = 0x10;
  writeVarint64(metadata.clusterId, bytes, position + 1);
  return bytes;
}

export function decodeWalMetadata(bytes: Uint8Array): WalMetadata {
  let nodeId = 0n;
  let clusterId = 0n;
  for (let position = 0; position < bytes.length; position = cursor.position) {
    const tag = bytes[position++] as number;
    if (tag === 0x08) nodeId = readUint64(bytes, position, bytes.length);
    else if (tag === 0x10) clusterId = readUint64(bytes, position, bytes.length);
    else skipUnknownField(bytes, position - 1, bytes.length);
  }
  return { nodeId, clusterId };
}

/** Skips the field whose tag is at `start`. */
export function skipUnknownField(bytes: Uint8Array, start: number, end: number): void {
  const tag = readTag(bytes, start, end);
  skipValue(bytes, cursor.position, end, tag);
}

/** Skips the value of a field. Groups are rejected: no writer of these files uses them. */
function skipValue(bytes: Uint8Array, position: number, end: number, tag: number): void {
  if ((tag & 7) === WireType.groupStart) throw new DecodeError('invalid-tag', position);
  cursor.position = skipField(bytes, position, end, tag);
}

/** Returns the number of bytes that {@link writeField} writes. */
export function fieldLength(field: Uint8Array): number {
  return 1 + delimitedLength(field.length);
}
