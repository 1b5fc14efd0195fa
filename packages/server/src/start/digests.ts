import { createHash } from 'node:crypto';
import type { MemberDeps } from '../member/member-deps.ts';

export const sha1: MemberDeps['sha1'] = (bytes) => createHash('sha1').update(bytes).digest();

export const sha256: MemberDeps['sha256'] = () => {
  const hash = createHash('sha256');
  return { update: (bytes) => void hash.update(bytes), finish: () => hash.digest() };
};
