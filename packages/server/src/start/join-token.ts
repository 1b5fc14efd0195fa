import { createHmac, timingSafeEqual } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import type { JoinToken } from '@quorate/autopilot';
import { CodedError, encodingOf } from '@quorate/base';

const lengthMin = 16;

/** Returns undefined without a path. White space around the token does not count. @throws CodedError config/start */
export async function readJoinToken(path: string): Promise<JoinToken | undefined> {
  if (path === '') return undefined;
  const bytes = await readFile(path).catch((cause: Error) => {
    throw new CodedError('config/start', `cannot read --join-token-file: ${cause.message}`, { cause });
  });
  const token = new TextDecoder(encodingOf(bytes)).decode(bytes).trim();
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
