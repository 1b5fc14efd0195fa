import { allocateUnsafe, CodedError, type Disk, type DiskFile, equalBytes } from '@quorate/base';

/** A snapshot ends with the SHA-256 of everything before it. A database without it consists of whole sectors. */
const digestBytes = 32;
const sectorBytes = 512;
const chunkBytes = 1024 * 1024;

export interface SnapshotFileDeps {
  readonly disk: Disk;
  readonly sha256: () => { update(bytes: Uint8Array): void; finish(): Uint8Array };
}

export interface CopyOptions {
  /** Accepts a file without a digest, or with a wrong digest. */
  readonly skipsHashCheck?: boolean;
  readonly onProgress?: (copiedBytes: number, totalBytes: number) => void;
}

/**
 * Copies the database of a snapshot to a new file, and checks its digest on the way.
 * @throws CodedError restore/no-checksum, restore/checksum, restore/truncated
 */
export async function copySnapshot(
  { disk, sha256 }: SnapshotFileDeps,
  from: string,
  to: string,
  { skipsHashCheck, onProgress }: CopyOptions,
): Promise<void> {
  const source = await disk.open(from);
  try {
    const size = source.size();
    if (!hasDigest(size) && !skipsHashCheck) {
      throw new CodedError('restore/no-checksum', 'snapshot missing hash but --skip-hash-check=false');
    }
    const databaseBytes = hasDigest(size) ? size - digestBytes : size;
    const digest = skipsHashCheck ? undefined : sha256();
    const target = await disk.open(to, { write: true, create: true, mode: 0o600 });
    try {
      await readChunks(source, databaseBytes, (chunk, position) => {
        const writing = target.write([chunk], position);
        digest?.update(chunk);
        onProgress?.(position + chunk.length, databaseBytes);
        return writing;
      });
    } finally {
      await target.close();
    }
    if (digest !== undefined) await checkDigest(source, digest.finish());
  } finally {
    await source.close();
  }
}

/**
 * Compares a snapshot with its digest.
 * @returns false for a database without one, such as a copy from a data directory
 * @throws CodedError restore/checksum, restore/truncated
 */
export async function verifySnapshotDigest({ disk, sha256 }: SnapshotFileDeps, path: string): Promise<boolean> {
  const file = await disk.open(path);
  try {
    const size = file.size();
    if (size % sectorBytes === 0) return false;
    if (!hasDigest(size))
      throw new CodedError('restore/truncated', `the snapshot is truncated or has extra bytes [bytes: ${size}]`);
    const digest = sha256();
    await readChunks(file, size - digestBytes, (chunk) => digest.update(chunk));
    if (equalBytes(digest.finish(), await readDigest(file))) return true;
    throw new CodedError('restore/checksum', 'the snapshot does not match its sha256 checksum');
  } finally {
    await file.close();
  }
}

/** Copies a file durably. With `isDatabase`, the copy lacks the digest that a snapshot has at its end. */
export async function copyFile(disk: Disk, from: string, to: string, { isDatabase = false } = {}): Promise<void> {
  const source = await disk.open(from);
  try {
    const size = source.size() - (isDatabase && hasDigest(source.size()) ? digestBytes : 0);
    const target = await disk.open(to, { write: true, create: true, mode: 0o600 });
    try {
      await target.truncate(0);
      await readChunks(source, size, (chunk, position) => target.write([chunk], position));
      await target.sync();
    } finally {
      await target.close();
    }
  } finally {
    await source.close();
  }
}

/** Tells by its size whether a snapshot ends with a digest. */
export const hasDigest = (fileBytes: number): boolean => fileBytes % sectorBytes === digestBytes;

async function readDigest(file: DiskFile): Promise<Uint8Array> {
  const digest = new Uint8Array(digestBytes);
  await file.read(digest, file.size() - digestBytes);
  return digest;
}

async function checkDigest(source: DiskFile, actual: Uint8Array): Promise<void> {
  const expected = await readDigest(source);
  if (equalBytes(actual, expected)) return;
  throw new CodedError('restore/checksum', `expected sha256 [${expected.join(' ')}], got [${actual.join(' ')}]`);
}

/** Visits the first `size` bytes. It reads the next chunk while `visit` works on the current one. */
async function readChunks(
  source: DiskFile,
  size: number,
  visit: (chunk: Uint8Array, position: number) => Promise<void> | void,
): Promise<void> {
  const bufferBytes = Math.min(chunkBytes, size);
  const buffers = [allocateUnsafe(bufferBytes), allocateUnsafe(bufferBytes)] as const;
  const read = async (position: number): Promise<Uint8Array> => {
    const buffer = buffers[(position / chunkBytes) % 2] as Uint8Array;
    const chunk = buffer.subarray(0, Math.min(chunkBytes, size - position));
    const count = await source.read(chunk, position);
    if (count < chunk.length) throw new CodedError('restore/truncated', `${source.path} has become shorter`);
    return chunk;
  };
  let chunk = size > 0 ? await read(0) : undefined;
  for (let position = 0; chunk !== undefined; position += chunkBytes) {
    const next = position + chunkBytes < size ? read(position + chunkBytes) : undefined;
    [chunk] = await Promise.all([next, visit(chunk, position)]);
  }
}
