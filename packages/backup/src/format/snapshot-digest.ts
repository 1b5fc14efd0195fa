import { concatBytes, equalBytes } from '@quorate/base';
import { hasDigest, type SnapshotFileDeps } from '@quorate/storage';

const digestBytes = 32;
/** etcd sends 32 KiB at a time. Writing each of those would take most of the time. */
const pieceBytes = 512 * 1024;

/**
 * Yields the database of a snapshot in etcd's format, and compares it with the SHA-256 at the end.
 * @returns that digest, or undefined if it is missing or wrong
 */
export async function* databaseOf(
  { sha256 }: Pick<SnapshotFileDeps, 'sha256'>,
  snapshot: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, Uint8Array | undefined> {
  const digest = sha256();
  let size = 0;
  let chunks: Uint8Array[] = [];
  let passedBytes = 0;
  for await (const chunk of snapshot) {
    chunks.push(chunk);
    size += chunk.length;
    if (size - passedBytes < pieceBytes) continue;
    const joined = concatBytes(chunks);
    const piece = joined.subarray(0, -digestBytes);
    chunks = [joined.subarray(-digestBytes)];
    passedBytes += piece.length;
    digest.update(piece);
    yield piece;
  }
  if (!hasDigest(size)) return undefined;
  const held = concatBytes(chunks);
  const rest = held.subarray(0, -digestBytes);
  digest.update(rest);
  yield rest;
  const expected = held.subarray(-digestBytes);
  return equalBytes(digest.finish(), expected) ? expected : undefined;
}
