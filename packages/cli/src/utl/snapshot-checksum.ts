import { createHash } from 'node:crypto';
import type { Disk } from '@quorate/base';
import { ExitError, exitCodes } from '../command-line/command.ts';

/** A snapshot ends with the SHA-256 of the database before it. A database consists of whole sectors. */
const checksumBytes = 32;
const sectorBytes = 512;
const chunkBytes = 1024 * 1024;

export const hasChecksum = (fileBytes: number): boolean => fileBytes % sectorBytes === checksumBytes;

/**
 * Compares a snapshot file with its checksum.
 * @returns false for a database without a checksum, such as a copy from a data directory
 * @throws ExitError if the checksum is wrong or incomplete
 */
export async function verifyChecksum(disk: Disk, path: string): Promise<boolean> {
  const file = await disk.open(path);
  try {
    const size = file.size();
    if (size % sectorBytes === 0) return false;
    if (!hasChecksum(size)) {
      throw new ExitError(exitCodes.failure, `the snapshot is truncated or has extra bytes [bytes: ${size}]`);
    }
    const databaseBytes = size - checksumBytes;
    const hash = createHash('sha256');
    const buffer = new Uint8Array(chunkBytes);
    for (let position = 0; position < databaseBytes; position += chunkBytes) {
      const count = await file.read(buffer.subarray(0, databaseBytes - position), position);
      hash.update(buffer.subarray(0, count));
    }
    const expected = new Uint8Array(checksumBytes);
    await file.read(expected, databaseBytes);
    if (hash.digest().equals(expected)) return true;
    throw new ExitError(exitCodes.failure, 'the snapshot does not match its sha256 checksum');
  } finally {
    await file.close();
  }
}
