import { type Clock, nextBelow, type Random, RecencyMap } from '@quorate/base';
import type { Identity } from '@quorate/state-machine';
import type { AuthenticatedUser, IssueResult, TokenProvider } from './token-provider.ts';

const letters = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz';
const prefixLength = 16;
const form = /^[^.]*\.(\d{1,20})$/;

interface TokenRecord {
  readonly username: string;
  readonly expiryMs: number;
}

/**
 * A provider of simple tokens. A token consists of sixteen random letters and the index of a log entry. Every member
 * that has applied the entry keeps the token in memory. A member drops the token when the token has not been used on
 * that member for the configured time.
 */
export class SimpleTokens implements TokenProvider {
  private readonly deps: { readonly clock: Clock; readonly random: Random };
  private readonly ttlMs: number;
  /** The tokens are in the order of expiry: each use moves a token to the end. */
  private readonly tokens = new RecencyMap<string, TokenRecord>();

  constructor(deps: { readonly clock: Clock; readonly random: Random }, ttlMs: number) {
    this.deps = deps;
    this.ttlMs = ttlMs;
  }

  /** The number of stored tokens, including expired tokens. */
  get size(): number {
    return this.tokens.size;
  }

  generatePrefix(): string {
    return Array.from({ length: prefixLength }, () => letters[nextBelow(this.deps.random, letters.length)]).join('');
  }

  issue({ simpleToken }: AuthenticatedUser): IssueResult {
    return { token: simpleToken };
  }

  entryIndexOf(token: string): number {
    return Number(form.exec(token)?.[1] ?? 0);
  }

  identify(token: string, authRevision: number): Identity | undefined {
    const found = this.tokens.get(token);
    if (found === undefined) return undefined;
    if (found.expiryMs <= this.deps.clock.nowMs()) {
      this.tokens.delete(token);
      return undefined;
    }
    this.store(found.username, token);
    return { username: found.username, authRevision };
  }

  granted(username: string, token: string): void {
    this.removeExpired();
    this.store(username, token);
  }

  userInvalidated(username: string): void {
    for (const [token, known] of this.tokens) if (known.username === username) this.tokens.delete(token);
  }

  allInvalidated(): void {
    this.tokens.clear();
  }

  private store(username: string, token: string): void {
    this.tokens.set(token, { username, expiryMs: this.deps.clock.nowMs() + this.ttlMs });
  }

  private removeExpired(): void {
    const nowMs = this.deps.clock.nowMs();
    for (const [token, { expiryMs }] of this.tokens) {
      if (expiryMs > nowMs) return;
      this.tokens.delete(token);
    }
  }
}
