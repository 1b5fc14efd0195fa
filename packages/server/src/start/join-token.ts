import { createHmac, timingSafeEqual } from 'node:crypto';
import type { JoinToken } from '@quorate/autopilot';
import { CodedError } from '@quorate/base';
import { readSecretFile } from './secret-file.ts';

const lengthMin = 16;

/** Returns undefined without a path. White space around the token does not count. @throws CodedError config/start */
export async function readJoinToken(path: string): Promise<JoinToken | undefined> {
  if (path === '') return undefined;
  const token = (await readSecretFile('join-token-file', path)).trim();
  if (token.length < lengthMin) {
    const advice = '`openssl rand -hex 32` prints one';
    throw new CodedError('config/start', `${path} needs a token of at least ${lengthMin} characters; ${advice}`);
  }
  const digest = (text: string) => createHmac('sha256', token).update(text).digest();
  return {
    sign: (text) => digest(text).toString('hex'),
    verify: (text, signature) =>
      /^[0-9a-f]{64}$/.test(signature) && timingSafeEqual(digest(text), Buffer.from(signature, 'hex')),
  };
}
