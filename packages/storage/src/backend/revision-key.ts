import { readUint64BE, writeUint64BE } from '@quorate/base';

/**
 * A key of bucket `key`, big-endian:
 *
 *     0       8 9       17 18
 *     | main  |_| sub    |t|     only the key of a deletion ends with 't'
 */
export const revisionKeyBytes = 17;
export const tombstoneKeyBytes = 18;
/** A backend accepts no higher number within a revision. */
export const subMax = 2 ** 29 - 1;
const separator = 0x5f;
const tombstoneMark = 0x74;

/** Writes the key at `position` and returns its length. */
export function writeRevisionKey(
  target: Uint8Array,
  position: number,
  main: number,
  sub: number,
  tombstone: boolean,
): number {
  writeUint64BE(main, target, position);
  target[position + 8] = separator;
  writeUint64BE(sub, target, position + 9);
  if (!tombstone) return revisionKeyBytes;
  target[position + 17] = tombstoneMark;
  return tombstoneKeyBytes;
}

export function encodeRevisionKey(main: number, sub: number, tombstone: boolean): Uint8Array {
  const key = new Uint8Array(tombstone ? tombstoneKeyBytes : revisionKeyBytes);
  writeRevisionKey(key, 0, main, sub, tombstone);
  return key;
}

/** Tells whether the bytes have the length and the marks of a revision key. */
export function hasRevisionShape(bytes: Uint8Array, position: number, length: number): boolean {
  const isWhole =
    length === revisionKeyBytes || (length === tombstoneKeyBytes && bytes[position + 17] === tombstoneMark);
  return isWhole && bytes[position + 8] === separator;
}

/** Tells whether the bytes are a revision key whose numbers a backend accepts. */
export function isRevisionKey(bytes: Uint8Array, position: number, length: number): boolean {
  return (
    hasRevisionShape(bytes, position, length) &&
    !Number.isNaN(readUint64BE(bytes, position)) &&
    readUint64BE(bytes, position + 9) <= subMax
  );
}

/**
 * Quorate takes over no data from this revision on. A `number` is exact up to 2^53, which is 7 × 10^12 higher. So
 * neither years of writes nor the jump of a recovery can reach that.
 */
export const revisionLimit = 9e15;

/**
 * Returns a revision of these keys that has reached {@link revisionLimit}, if another key has the same or an adjacent
 * revision. A single high number is more likely damage. The keys may be of any bucket.
 */
export function confirmedUnsafeRevision(keys: readonly Uint8Array[]): bigint | undefined {
  const revisions = keys
    .filter((key) => hasRevisionShape(key, 0, key.length) && readUint64BE(key, 9) <= subMax)
    .map((key) => new DataView(key.buffer, key.byteOffset).getBigUint64(0))
    .sort((a, b) => Number(b - a));
  return revisions.find((main, i) => main >= revisionLimit && (revisions[i + 1] ?? 0n) >= main - 1n);
}
