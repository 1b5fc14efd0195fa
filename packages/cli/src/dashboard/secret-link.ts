import { randomBytes, timingSafeEqual } from 'node:crypto';

const secretBytes = 24;

/** Other people may reach the command too, so only a page that knows this secret may use the command's certificate. */
export class SecretLink {
  readonly secret: string = randomBytes(secretBytes).toString('base64url');

  hasSecret(text: string | undefined): boolean {
    const [given, secret] = [Buffer.from(text ?? ''), Buffer.from(this.secret)];
    return given.length === secret.length && timingSafeEqual(given, secret);
  }
}
