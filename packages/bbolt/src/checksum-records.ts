import {
  attempt,
  crc32c,
  type Disk,
  hasCode,
  readUint32LE,
  readUint64LE,
  writeUint32LE,
  writeUint64LE,
} from '@quorate/base';
import { decodeMeta, encodeMeta, type Meta, metaBytes, type Stamp } from './meta.ts';
import type { PageChecksums } from './page-checksums.ts';
import type { Slice } from './slice.ts';

/*
 * The checksum file has a record for each commit. The first record adds all slots of its commit, and each later record
 * has the difference from the record before. Little-endian:
 *
 *     0         4        8      112          128
 *     | CRC-32C | length | meta | txids of 2 | runs of added slots | u32 0 | runs of removed slots |
 *     | of 4-   | of all |      | kept ones  | id, count, checksums|       | id, count             |
 *
 * The parities of the added slots end the record. Each word has 2 bits for each of 16 slots, and a zero follows it. So
 * it looks like an empty run of removed slots. The records of earlier releases have no parities.
 *
 * A record is durable before its meta page. When the meta page is durable too, the confirmation follows the record: a
 * copy of its CRC-32C, which the next record overwrites. Earlier releases take it for a torn record, and write none.
 * Zeros may follow, which also look like a torn record.
 */
const metaAt = 8;
const keptAt = metaAt + metaBytes;
const runsAt = keptAt + 16;
/** The work on this many slots takes a few microseconds. */
const stepSlots = 256;

const parityByteOf = (slot: number): number => 8 * (slot >>> 4) + ((slot & 15) >>> 2);
const parityShiftOf = (slot: number): number => 2 * (slot & 3);

/** Returns the path of the checksum file of a database. */
export const checksumPathOf = (databasePath: string): string => `${databasePath}.checksums`;

export type StampedMeta = Meta & { readonly stamp: Stamp };

export interface ChecksumRecord {
  readonly meta: StampedMeta;
  /** The older commits whose pages the database has kept at this commit. */
  readonly keptTxids: readonly number[];
  readonly runs: Uint8Array;
  /** The position after the record. */
  readonly end: number;
  /** The confirmation follows the record. Only the last record can have one. */
  readonly isConfirmed: boolean;
}

/** A commit as its difference from the commit before. The lists have pairs of id and count. */
export interface CommitChange extends Pick<ChecksumRecord, 'meta' | 'keptTxids'> {
  readonly added: readonly number[];
  readonly removed: readonly number[];
}

export async function encodeRecord(change: CommitChange, checksums: PageChecksums, slice: Slice): Promise<Uint8Array> {
  const { meta, keptTxids, added, removed } = change;
  let slots = 0;
  for (let i = 1; i < added.length; i += 2) slots += added[i] as number;
  const paritiesAt = runsAt + 4 * (added.length + slots + 1 + removed.length);
  const bytes = new Uint8Array(paritiesAt + 8 * Math.ceil(slots / 16));
  writeUint32LE(bytes.length, bytes, 4);
  encodeMeta(meta, 0, bytes.subarray(metaAt, keptAt), 0);
  for (const [i, txid] of keptTxids.entries()) writeUint64LE(txid, bytes, keptAt + 8 * i);
  let at = runsAt;
  for (let i = 0, slot = 0; i < added.length; i += 2) {
    const first = added[i] as number;
    const count = added[i + 1] as number;
    at = writeWord(count, bytes, writeWord(first, bytes, at));
    for (let id = first; id < first + count; id++, slot++) {
      at = writeWord(checksums.get(id), bytes, at);
      const byte = paritiesAt + parityByteOf(slot);
      bytes[byte] = (bytes[byte] as number) | (checksums.parity(id) << parityShiftOf(slot));
      if (id % stepSlots === 0 && slice.spent()) await slice.rest();
    }
  }
  at = writeWord(0, bytes, at);
  for (const word of removed) at = writeWord(word, bytes, at);
  writeUint32LE(crc32c(0, bytes, 4), bytes, 0);
  return bytes;
}

/** Returns the bytes that follow an encoded record when its commit is complete. */
export const confirmationOf = (record: Uint8Array): Uint8Array => record.slice(0, 4);

function writeWord(word: number, target: Uint8Array, position: number): number {
  writeUint32LE(word, target, position);
  return position + 4;
}

const readBytes = (disk: Disk, databasePath: string): Promise<Uint8Array> =>
  disk.readFile(checksumPathOf(databasePath)).catch((error: unknown) => {
    if (hasCode(error, 'io/stopped')) throw error;
    return new Uint8Array(0);
  });

function recordAt(bytes: Uint8Array, start: number): ChecksumRecord | undefined {
  if (start + runsAt > bytes.length) return undefined;
  const end = start + readUint32LE(bytes, start + 4);
  if (end < start + runsAt || end > bytes.length) return undefined;
  const meta = attempt(() => decodeMeta(bytes, start + metaAt));
  if (typeof meta !== 'object' || meta.stamp === undefined) return undefined;
  if (readUint32LE(bytes, start) !== crc32c(0, bytes, start + 4, end)) return undefined;
  const keptTxids = [0, 8].map((at) => readUint64LE(bytes, start + keptAt + at)).filter((txid) => txid > 0);
  const isConfirmed = end + 4 <= bytes.length && readUint32LE(bytes, end) === readUint32LE(bytes, start);
  return { meta: meta as StampedMeta, keptTxids, runs: bytes.subarray(start + runsAt, end), end, isConfirmed };
}

/** Returns the records of the checksum file of a database, up to the first damaged one. The file may be missing. */
export async function readChecksumRecords(disk: Disk, databasePath: string): Promise<ChecksumRecord[]> {
  const bytes = await readBytes(disk, databasePath);
  const records: ChecksumRecord[] = [];
  for (let record = recordAt(bytes, 0); record !== undefined; record = recordAt(bytes, record.end))
    records.push(record);
  return records;
}

/**
 * Returns the index of the newest request that any intact record of the checksum file knows, or 0. The database itself
 * may be missing.
 */
export async function readSavedIndex(disk: Disk, databasePath: string): Promise<number> {
  const bytes = await readBytes(disk, databasePath);
  let index = 0;
  for (let start = 0; start < bytes.length;) {
    const record = recordAt(bytes, start);
    index = Math.max(index, record?.meta.stamp.mark.index ?? 0);
    start = record?.end ?? start + 4;
  }
  return index;
}

/** Receives the slots of a record. A slot can be added and then removed in the same record. */
export interface SlotVisitor {
  added(id: number, checksum: number, parity: number): void;
  removed(id: number): void;
}

function paritiesOf(runs: Uint8Array): Uint8Array {
  let at = 0;
  while (readUint32LE(runs, at) !== 0) at += 8 + 4 * readUint32LE(runs, at + 4);
  for (at += 4; at < runs.length && readUint32LE(runs, at + 4) !== 0;) at += 8;
  return runs.subarray(at);
}

export async function visitSlots({ runs }: ChecksumRecord, visitor: SlotVisitor, slice: Slice): Promise<void> {
  let at = 0;
  const read = () => {
    at += 4;
    return readUint32LE(runs, at - 4);
  };
  const parities = paritiesOf(runs);
  for (let id = read(), slot = 0; id !== 0; id = read()) {
    for (const end = id + read(); id < end; id++, slot++) {
      visitor.added(id, read(), ((parities[parityByteOf(slot)] ?? 0) >>> parityShiftOf(slot)) & 3);
      if (id % stepSlots === 0 && slice.spent()) await slice.rest();
    }
  }
  while (at < runs.length) {
    let id = read();
    for (const end = id + read(); id < end; id++) visitor.removed(id);
  }
}

/** Returns a visitor that brings the checksums to the commit of each record. */
export const updaterOf = (checksums: PageChecksums): SlotVisitor => ({
  added: (id, checksum, parity) => {
    checksums.set(id, checksum, parity);
    checksums.use(id);
  },
  removed: (id) => checksums.release(id),
});

/**
 * Returns the position of the record that belongs to a meta page, or -1. A commit without a stamp has none, because
 * another program can write other pages under the same numbers.
 */
export function findRecord(records: readonly ChecksumRecord[], meta: Meta): number {
  const fields = ['pageSize', 'txid', 'rootId', 'highWaterMark', 'freelistId'] as const;
  return records.findLastIndex(
    (record) =>
      fields.every((field) => record.meta[field] === meta[field]) &&
      (meta.hasBrokenStamp === true || record.meta.stamp.digest === meta.stamp?.digest),
  );
}
