import { crc32c, readUint32LE, readUint64LE, writeUint16LE, writeUint32LE, writeUint64LE } from '@quorate/base';
import { bboltError } from './errors.ts';
import { PageFlag } from './page.ts';

/*
 * A meta page, little-endian:
 *
 *     0      16      20        24         28      32      40         48         56     64     72         80
 *     | page | magic | version | pageSize | flags | root  | root     | freelist | high | txid | FNV-1a   |
 *     | head | u32   | u32     | u32      | u32   | page  | sequence | page     | mark |      | of 16-71 |
 *
 * A stamp may follow. bbolt ignores these bytes, and writes zeros there with each commit:
 *
 *     80      84       88      96         100        104
 *     | magic | digest | mark  | mark     | CRC-32C  |
 *     | u32   | u32    | index | checksum | of 16-99 |
 */
const metaStart = 16;
const checksumStart = 72;
const stampStart = 80;
const stampChecksumStart = 100;
export const metaBytes = 104;
const stampMagic = 0x6d75_5351;
const magic = 0xed0c_daed;
const version = 2;

/** Names the last change that a commit contains. A member uses the index and the checksum of a log entry. */
export interface CommitMark {
  readonly index: number;
  readonly checksum: number;
}

export const noMark: CommitMark = { index: 0, checksum: 0 };

/** Shows that the writer of a commit has computed the checksums of its pages. */
export interface Stamp {
  /** Combines the checksums of all pages that the commit uses. */
  readonly digest: number;
  readonly mark: CommitMark;
}

export interface Meta {
  readonly pageSize: number;
  readonly rootId: number;
  readonly rootSequence: number;
  /** The page id of the stored list of free pages; undefined when none is stored. */
  readonly freelistId: number | undefined;
  /** The first page id that was never allocated. */
  readonly highWaterMark: number;
  readonly txid: number;
  readonly stamp?: Stamp | undefined;
  /** The place of the stamp has neither a valid stamp nor zeros. */
  readonly hasBrokenStamp?: boolean;
}

/** The reason why a meta page is invalid, with the names that bbolt uses. */
export type MetaFault = 'invalid' | 'version' | 'checksum';

/** @throws CodedError bbolt/corrupt */
export function decodeMeta(bytes: Uint8Array, page: number): Meta | MetaFault {
  if (bytes.length < page + stampStart || readUint32LE(bytes, page + metaStart) !== magic) return 'invalid';
  if (readUint32LE(bytes, page + 20) !== version) return 'version';
  const checksum = fnv1a64(bytes, page + metaStart, page + checksumStart);
  for (let i = 0; i < 8; i++) if (bytes[page + checksumStart + i] !== checksum[i]) return 'checksum';
  const meta: Meta = {
    pageSize: readUint32LE(bytes, page + 24),
    rootId: readUint64LE(bytes, page + 32),
    rootSequence: readUint64LE(bytes, page + 40),
    freelistId: hasNoFreelist(bytes, page + 48) ? undefined : readUint64LE(bytes, page + 48),
    highWaterMark: readUint64LE(bytes, page + 56),
    txid: readUint64LE(bytes, page + 64),
    ...decodeStamp(bytes.subarray(page, page + metaBytes)),
  };
  // The checksum is valid, so the page is not damaged. Using the other meta instead would silently lose a commit.
  if (!isSane(meta)) throw bboltError('bbolt/corrupt', 'a meta page with the right checksum says what cannot be');
  return meta;
}

function decodeStamp(bytes: Uint8Array): Pick<Meta, 'stamp' | 'hasBrokenStamp'> {
  if (bytes.subarray(stampStart).every((byte) => byte === 0)) return {};
  const isValid =
    readUint32LE(bytes, stampStart) === stampMagic &&
    readUint32LE(bytes, stampChecksumStart) === crc32c(0, bytes, metaStart, stampChecksumStart);
  if (!isValid) return { hasBrokenStamp: true };
  const mark = { index: readUint64LE(bytes, 88), checksum: readUint32LE(bytes, 96) };
  return { stamp: { digest: readUint32LE(bytes, 84), mark } };
}

function encodeStamp({ digest, mark }: Stamp, target: Uint8Array): void {
  writeUint32LE(stampMagic, target, stampStart);
  writeUint32LE(digest, target, 84);
  writeUint64LE(mark.index, target, 88);
  writeUint32LE(mark.checksum, target, 96);
  writeUint32LE(crc32c(0, target, metaStart, stampChecksumStart), target, stampChecksumStart);
}

/** Writes the page `id` at `position`, as far as `target` reaches. */
export function encodeMeta(meta: Meta, id: 0 | 1, target: Uint8Array, position: number): void {
  target.fill(0, position, position + meta.pageSize);
  writeUint64LE(id, target, position);
  writeUint16LE(PageFlag.meta, target, position + 8);
  writeUint32LE(magic, target, position + metaStart);
  writeUint32LE(version, target, position + 20);
  writeUint32LE(meta.pageSize, target, position + 24);
  writeUint64LE(meta.rootId, target, position + 32);
  writeUint64LE(meta.rootSequence, target, position + 40);
  if (meta.freelistId === undefined) target.fill(0xff, position + 48, position + 56);
  else writeUint64LE(meta.freelistId, target, position + 48);
  writeUint64LE(meta.highWaterMark, target, position + 56);
  writeUint64LE(meta.txid, target, position + 64);
  target.set(fnv1a64(target, position + metaStart, position + checksumStart), position + checksumStart);
  if (meta.stamp !== undefined) encodeStamp(meta.stamp, target.subarray(position));
}

/** Returns the valid meta with the higher txid, as every reader of the format does. */
export function chooseMeta(first: Meta | MetaFault, second: Meta | MetaFault): Meta {
  if (typeof first === 'string') {
    if (typeof second === 'string') throw faultError(first);
    return second;
  }
  return typeof second === 'string' || second.txid < first.txid ? first : second;
}

function faultError(fault: MetaFault): Error {
  switch (fault) {
    case 'invalid':
      return bboltError('bbolt/invalid', 'invalid database');
    case 'version':
      return bboltError('bbolt/version', 'version mismatch');
    case 'checksum':
      return bboltError('bbolt/checksum', 'checksum error');
  }
}

function isSane(meta: Meta): boolean {
  const { pageSize, highWaterMark } = meta;
  if (pageSize < 512 || pageSize > 65536 || (pageSize & (pageSize - 1)) !== 0) return false;
  return (
    highWaterMark >= 3 &&
    highWaterMark < 2 ** 31 &&
    meta.rootId >= 2 &&
    meta.rootId < highWaterMark &&
    meta.txid >= 0 &&
    meta.rootSequence >= 0 &&
    (meta.freelistId === undefined || (meta.freelistId >= 2 && meta.freelistId < highWaterMark))
  );
}

function hasNoFreelist(bytes: Uint8Array, position: number): boolean {
  for (let i = 0; i < 8; i++) if (bytes[position + i] !== 0xff) return false;
  return true;
}

/** Computes the 64-bit FNV-1a hash as 8 little-endian bytes. */
export function fnv1a64(bytes: Uint8Array, start: number, end: number): Uint8Array {
  let hash = 0xcbf2_9ce4_8422_2325n;
  for (let i = start; i < end; i++) {
    hash = BigInt.asUintN(64, (hash ^ BigInt(bytes[i] as number)) * 0x100_0000_01b3n);
  }
  const result = new Uint8Array(8);
  for (let i = 0; i < 8; i++) result[i] = Number((hash >> BigInt(8 * i)) & 0xffn);
  return result;
}
