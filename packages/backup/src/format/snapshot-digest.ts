import { concatBytes, emptyBytes, equalBytes } from '@quorate/base';
import { hasDigest, type SnapshotFileDeps } from '@quorate/storage';

const digestBytes = 32;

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
  let held = emptyBytes;
  for await (const chunk of snapshot) {
    size += chunk.length;
    if (chunk.length < digestBytes) held = concatBytes([held, chunk]);
    else {
      digest.update(held);
      yield held;
      held = chunk;
    }
  }
  if (!hasDigest(size)) return undefined;
  const rest = held.subarray(0, -digestBytes);
  digest.update(rest);
  yield rest;
  const expected = held.subarray(-digestBytes);
  return equalBytes(digest.finish(), expected) ? expected : undefined;
}
