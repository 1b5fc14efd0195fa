import { randomBytes, timingSafeEqual } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { certificateHeader } from '@quorate/api';

const secretBytes = 24;

/** Other people may reach the command too, so only a page that knows this secret may use the command's certificate. */
export class SecretLink {
  readonly secret: string = randomBytes(secretBytes).toString('base64url');

  isKnownTo({ headers }: IncomingMessage): boolean {
    const [given, secret] = [Buffer.from(String(headers[certificateHeader])), Buffer.from(this.secret)];
    return given.length === secret.length && timingSafeEqual(given, secret);
  }
}
