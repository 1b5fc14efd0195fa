import { DecodeError } from './decode-error.ts';
import {
  cursor,
  emptyBytes,
  readBool,
  readBytes,
  readTag,
  readUint,
  readUint64,
  varintLength,
  varintLength64,
  WireType,
  writeDelimited,
  writeVarint,
  writeVarint64,
} from './wire.ts';

/**
 * Encodes the messages of `raftpb` that both the log and the requests between members contain, and decodes entries and
 * configurations. The encoding is that of etcd 3.4 to 3.6: every scalar is present, even if it is zero. The parameters
 * are structural types, which those of the raft library match.
 *
 *     Entry      08 type   10 term   18 index   22 length data (unless empty)
 *     Snapshot   0a length data (unless empty)   12 length metadata
 *     metadata   0a length confState   10 index   18 term
 *     confState  (08 voter)*  (10 learner)*  (18 outgoing)*  (20 learnerNext)*  28 autoLeave       ids unpacked
 */

interface Entry {
  readonly term: number;
  readonly index: number;
  readonly type: number;
  readonly data: Uint8Array;
}

interface ConfState {
  readonly voters: readonly bigint[];
  readonly learners: readonly bigint[];
  readonly votersOutgoing: readonly bigint[];
  readonly learnersNext: readonly bigint[];
  readonly autoLeave: boolean;
}

interface SnapshotMetadata {
  readonly confState: ConfState;
  readonly index: number;
  readonly term: number;
}

interface Snapshot {
  readonly data: Uint8Array;
  readonly metadata: SnapshotMetadata;
}

/** Returns the number of bytes that `writeEntry` writes. */
export function entryLength(entry: Entry): number {
  const dataLength = entry.data.length;
  const fixed = 4 + varintLength(entry.term) + varintLength(entry.index);
  return dataLength === 0 ? fixed : fixed + 1 + varintLength(dataLength) + dataLength;
}

/** Writes a `raftpb.Entry`, and returns the position after it. */
export function writeEntry(entry: Entry, target: Uint8Array, start: number): number {
  const position = writeEntryHead(entry, target, start);
  target.set(entry.data, position);
  return position + entry.data.length;
}

/** Writes the entry without its data, which is the last field. Returns the position where the data belongs. */
export function writeEntryHead(entry: Entry, target: Uint8Array, start: number): number {
  target[start] = 0x08;
  target[start + 1] = entry.type;
  target[start + 2] = 0x10;
  let position = writeVarint(entry.term, target, start + 3);
  target[position] = 0x18;
  position = writeVarint(entry.index, target, position + 1);
  if (entry.data.length === 0) return position;
  target[position] = 0x22;
  return writeVarint(entry.data.length, target, position + 1);
}

function idsLength(ids: readonly bigint[]): number {
  let length = ids.length;
  for (const id of ids) length += varintLength64(id);
  return length;
}

/** Returns the number of bytes that `writeConfState` writes. */
export function confStateLength(state: ConfState): number {
  const { voters, learners, votersOutgoing, learnersNext } = state;
  return idsLength(voters) + idsLength(learners) + idsLength(votersOutgoing) + idsLength(learnersNext) + 2;
}

function metadataLength({ confState, index, term }: SnapshotMetadata): number {
  const length = confStateLength(confState);
  return 1 + varintLength(length) + length + 2 + varintLength(index) + varintLength(term);
}

/** Returns the number of bytes that `writeSnapshot` writes. */
export function snapshotLength({ data, metadata }: Snapshot): number {
  const length = metadataLength(metadata);
  const dataLength = data.length === 0 ? 0 : 1 + varintLength(data.length) + data.length;
  return dataLength + 1 + varintLength(length) + length;
}

function writeIds(tag: number, ids: readonly bigint[], target: Uint8Array, start: number): number {
  let position = start;
  for (const id of ids) {
    target[position] = tag;
    position = writeVarint64(id, target, position + 1);
  }
  return position;
}

/** Writes a `raftpb.ConfState`, and returns the position after it. */
export function writeConfState(state: ConfState, target: Uint8Array, start: number): number {
  let position = writeIds(0x08, state.voters, target, start);
  position = writeIds(0x10, state.learners, target, position);
  position = writeIds(0x18, state.votersOutgoing, target, position);
  position = writeIds(0x20, state.learnersNext, target, position);
  target[position] = 0x28;
  target[position + 1] = state.autoLeave ? 1 : 0;
  return position + 2;
}

/** Writes a `raftpb.Snapshot`, and returns the position after it. */
export function writeSnapshot({ data, metadata }: Snapshot, target: Uint8Array, start: number): number {
  let position = start;
  if (data.length > 0) {
    target[position] = 0x0a;
    position = writeDelimited(data, target, position + 1);
  }
  target[position] = 0x12;
  position = writeVarint(metadataLength(metadata), target, position + 1);
  target[position] = 0x0a;
  position = writeVarint(confStateLength(metadata.confState), target, position + 1);
  position = writeConfState(metadata.confState, target, position);
  target[position] = 0x10;
  position = writeVarint(metadata.index, target, position + 1);
  target[position] = 0x18;
  return writeVarint(metadata.term, target, position + 1);
}

/** Skips or rejects the value of a field that a decoder does not know, and leaves the position after it in `cursor`. */
type SkipValue = (bytes: Uint8Array, position: number, end: number, tag: number) => void;

/**
 * Reads an entry. A missing field is zero, and the data is a view of `bytes`.
 * @throws DecodeError
 */
export function readEntry(
  bytes: Uint8Array,
  start: number,
  end: number,
  skip: SkipValue,
): Entry & { readonly type: 0 | 1 | 2 } {
  let term = 0;
  let index = 0;
  let type = 0;
  let data = emptyBytes;
  for (let position = start; position < end; position = cursor.position) {
    let tag = bytes[position++] as number;
    if (tag >= 0x80) {
      tag = readTag(bytes, position - 1, end);
      position = cursor.position;
    }
    if (tag === 0x08) type = readUint(bytes, position, end);
    else if (tag === 0x10) term = readUint(bytes, position, end);
    else if (tag === 0x18) index = readUint(bytes, position, end);
    else if (tag === 0x22) data = readBytes(bytes, position, end);
    else skip(bytes, position, end, tag);
  }
  if (type !== 0 && type !== 1 && type !== 2) throw new DecodeError('out-of-range', start);
  // The order of the fields is that of raft's `createEntry`, so that all entries have the same hidden class.
  return { term, index, type, data };
}

/** Reads a configuration. */
export function readConfState(bytes: Uint8Array, skip: SkipValue): ConfState {
  const lists: [bigint[], bigint[], bigint[], bigint[]] = [[], [], [], []];
  let autoLeave = false;
  for (let position = 0; position < bytes.length; position = cursor.position) {
    const tag = readTag(bytes, position, bytes.length);
    const list = lists[(tag >>> 3) - 1];
    const wireType = tag & 7;
    if (list !== undefined && wireType === WireType.varint) list.push(readUint64(bytes, cursor.position, bytes.length));
    else if (list !== undefined && wireType === WireType.bytes) readPacked(bytes, cursor.position, list);
    else if (tag === 0x28) autoLeave = readBool(bytes, cursor.position, bytes.length);
    else skip(bytes, cursor.position, bytes.length, tag);
  }
  const [voters, learners, votersOutgoing, learnersNext] = lists;
  return { voters, learners, votersOutgoing, learnersNext, autoLeave };
}

/** Reads repeated integers in the packed form, which every protobuf decoder must accept as well. */
function readPacked(bytes: Uint8Array, position: number, list: bigint[]): void {
  const packed = readBytes(bytes, position, bytes.length);
  const end = cursor.position;
  for (let at = 0; at < packed.length; at = cursor.position) list.push(readUint64(packed, at, packed.length));
  cursor.position = end;
}
