import { decodeBase64, encodeBase64 } from '@quorate/api';
import { type Clock, emptyBytes, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import type { CurrentPassword, Identity } from '@quorate/state-machine';
import type { Secret } from './secret.ts';
import type { AuthenticatedUser, IssueResult, TokenProvider } from './token-provider.ts';

/** The keys that sign and verify a member's tokens. */
export interface JwtKeys {
  /** The algorithm in the token's header, for example `RS256`. */
  readonly algorithm: string;
  /** Signs the content of a token. It is undefined if the member has only the public key. */
  readonly sign: ((content: Uint8Array) => Uint8Array) | undefined;
  verify(content: Uint8Array, signature: Uint8Array): boolean;
}

export interface JwtDeps {
  readonly clock: Clock;
  readonly sha256: (bytes: Uint8Array) => Uint8Array;
}

interface VerifiedToken {
  readonly identity: Identity;
  /** Identifies the password with which the user has authenticated. Tokens of etcd lack this claim. */
  readonly passwordId: unknown;
  /** The validity in seconds since the Unix epoch. A token without a limit is valid for ever. */
  readonly from: number;
  readonly until: number;
}

/** The limit of cached tokens with a verified signature. */
const verifiedMax = 1_000;
const passwordIdBytes = 12;

/** JSON Web Tokens (RFC 7519). They contain the user name and the auth revision, so members need not store them. */
export class JwtTokens implements TokenProvider {
  private readonly deps: JwtDeps;
  private readonly keys: JwtKeys;
  private readonly ttlMs: number;
  /** The tokens are in the order of their last use. */
  private readonly verified = new Map<string, VerifiedToken>();

  constructor(deps: JwtDeps, keys: JwtKeys, ttlMs: number) {
    this.deps = deps;
    this.keys = keys;
    this.ttlMs = ttlMs;
  }

  get secret(): Secret {
    const { keys } = this;
    return {
      sign: (text) => keys.sign && encodeBase64(keys.sign(utf8ToBytes(text))),
      verify: (text, signature) => keys.verify(utf8ToBytes(text), decodeBase64(signature) ?? emptyBytes),
    };
  }

  generatePrefix(): string {
    return '';
  }

  issue({ username, authRevision, passwordHash }: AuthenticatedUser): IssueResult {
    const { algorithm, sign } = this.keys;
    if (sign === undefined) return { refused: 'VerifyOnlyKey' };
    const exp = Math.floor((this.deps.clock.wallMs() + this.ttlMs) / 1000);
    const header = encodePart(JSON.stringify({ alg: algorithm, typ: 'JWT' }));
    const passwordId = passwordHash && this.passwordIdOf(passwordHash);
    const claims = { exp, password_id: passwordId, revision: authRevision, username };
    const content = `${header}.${encodePart(JSON.stringify(claims))}`;
    return { token: `${content}.${encodeUrl(sign(utf8ToBytes(content)))}` };
  }

  entryIndexOf(): number {
    return 0;
  }

  identify(token: string): Identity | undefined {
    const found = this.verified.get(token) ?? this.read(token);
    if (found === undefined) return undefined;
    this.verified.delete(token);
    const now = this.deps.clock.wallMs() / 1000;
    if (now >= found.until || now < found.from) return undefined;
    this.verified.set(token, found);
    if (this.verified.size > verifiedMax) this.verified.delete(this.verified.keys().next().value as string);
    return found.identity;
  }

  /**
   * The revision decides if the member knows when the password was set. After a restart or a snapshot it may not know
   * that, and an older token must then name the current password.
   */
  isRevoked(token: string, password: CurrentPassword | undefined): boolean {
    const found = this.verified.get(token) ?? this.read(token);
    if (found === undefined || password === undefined) return true;
    if (found.identity.authRevision >= password.sinceRevision) return false;
    return password.isExact || found.passwordId !== this.passwordIdOf(password.hash);
  }

  granted(): void {}

  userInvalidated(): void {}

  allInvalidated(): void {}

  /** The id does not help to guess the password, because the holder of a token does not know the salt of the hash. */
  private passwordIdOf(hash: Uint8Array): string {
    return encodeUrl(this.deps.sha256(hash).subarray(0, passwordIdBytes));
  }

  private read(token: string): VerifiedToken | undefined {
    const parts = token.split('.');
    const [header = '', payload = '', signature = ''] = parts;
    if (parts.length !== 3 || decodeObject(header)?.alg !== this.keys.algorithm) return undefined;
    const signed = decodeBase64(signature);
    if (signed === undefined || !this.keys.verify(utf8ToBytes(`${header}.${payload}`), signed)) return undefined;
    const claims = decodeObject(payload);
    const { username, revision, exp = Number.POSITIVE_INFINITY, nbf = 0 } = claims ?? {};
    // A valid signature is not enough: the user name and the revision must fit into a log entry.
    if (typeof username !== 'string' || /\p{Surrogate}/u.test(username)) return undefined;
    if (!Number.isSafeInteger(revision) || (revision as number) < 0) return undefined;
    if (typeof exp !== 'number' || typeof nbf !== 'number') return undefined;
    const identity = { username, authRevision: revision as number };
    return { identity, passwordId: claims?.password_id, from: nbf, until: exp };
  }
}

function encodePart(text: string): string {
  return encodeUrl(utf8ToBytes(text));
}

/** Encodes bytes as base64url without padding (RFC 7515, section 2). */
function encodeUrl(bytes: Uint8Array): string {
  return encodeBase64(bytes).replace(/\+/g, '-').replace(/\//g, '_').replace(/=+$/, '');
}

function decodeObject(part: string): Record<string, unknown> | undefined {
  const bytes = decodeBase64(part);
  if (bytes === undefined) return undefined;
  try {
    const value: unknown = JSON.parse(utf8FromBytes(bytes));
    return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : undefined;
  } catch {
    // A token whose parts are not JSON is invalid.
    return undefined;
  }
}
