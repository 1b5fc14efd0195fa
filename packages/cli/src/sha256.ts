import { createHash } from 'node:crypto';
import type { RestoreDeps } from 'quorate/parts';

export const sha256: RestoreDeps['sha256'] = () => {
  const hash = createHash('sha256');
  return { update: (bytes) => void hash.update(bytes), finish: () => hash.digest() };
};
