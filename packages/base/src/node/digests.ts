import { createHash } from 'node:crypto';

export const sha1 = (bytes: Uint8Array): Uint8Array => createHash('sha1').update(bytes).digest();

/** Begins a digest of data that arrives in chunks. */
export function sha256(): { update(bytes: Uint8Array): void; finish(): Uint8Array } {
  const hash = createHash('sha256');
  return { update: (bytes) => void hash.update(bytes), finish: () => hash.digest() };
}
