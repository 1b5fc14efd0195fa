import type { Steps } from '@quorate/base';
import { isPasswordTooLong } from '@quorate/state-machine';

/**
 * Hashes passwords with bcrypt, which is slow. `hash` and `compare` run outside the event loop. Only the first
 * 72 bytes of a password count.
 */
export interface PasswordHashing {
  hash(password: string): Promise<string>;
  hashNow(password: string): string;
  hashInSteps?(password: string): Steps<string>;
  compare(password: string, hash: string): Promise<boolean>;
  /** Returns a keyed digest. Its key is a secret of this process, so the digest reveals nothing to others. */
  digest(text: string): string;
}

/** The number of tasks in progress: one runs in the worker thread, and the next one waits there. */
const workersMax = 2;
/** The limit of tasks that wait. After a restart, all clients log in at once. */
const waitingMax = 4_000;
/** The limit of logins that wait for the comparison of another login. */
const sharingMax = 4_000;
/** A longer password does not wait, because the queue would keep it. bcrypt reads only 72 bytes. */
const waitingLengthMax = 1024;
/** The limit of cached digests of verified passwords. */
const verifiedMax = 4_000;

type Verification = boolean | 'ErrGRPCRequestTooManyRequests';

export type HashResult = { readonly hash: string } | 'ErrGRPCRequestTooManyRequests';

/**
 * Hashes and verifies passwords, a few at a time. A verified password is cached, so that the next verification needs no
 * bcrypt hash. Concurrent verifications of the same user, password and hash share one comparison. A wrong password is
 * never cached.
 */
export class Passwords {
  private readonly hashing: PasswordHashing;
  private running = 0;
  private readonly waiting: (() => void)[] = [];
  /** Digests of user, password and hash that match, in the order of their last use. */
  private readonly verified = new Set<string>();
  /** The comparisons that wait or run, by the same digests. */
  private readonly comparisons = new Map<string, Promise<Verification>>();
  private sharing = 0;

  constructor(hashing: PasswordHashing) {
    this.hashing = hashing;
  }

  isTooLong(password: string): boolean {
    return isPasswordTooLong(password);
  }

  /** Hashes a password, which must not be too long. */
  async hash(password: string): Promise<HashResult> {
    const hash = await this.runLimited(() => this.hashing.hash(password));
    return hash === undefined ? 'ErrGRPCRequestTooManyRequests' : { hash };
  }

  /** Hashes the plain password in a log entry synchronously. Each member uses its own salt, so their hashes differ. */
  hashNow(password: string): string {
    return this.hashing.hashNow(password);
  }

  /** Does the same as {@link hashNow} in steps. Returns undefined if the hashing has no steps. */
  hashInSteps(password: string): Steps<string> | undefined {
    return this.hashing.hashInSteps?.(password);
  }

  async verify(username: string, password: string, hash: string): Promise<Verification> {
    const digest = this.hashing.digest(JSON.stringify([username, password, hash]));
    if (this.verified.delete(digest)) {
      this.verified.add(digest);
      return true;
    }
    if (password.length > waitingLengthMax && this.running >= workersMax) return 'ErrGRPCRequestTooManyRequests';
    // The digest has a secret key, so the time of this lookup tells nothing about the password of another login.
    const shared = password.length > waitingLengthMax ? undefined : this.comparisons.get(digest);
    if (shared !== undefined) {
      if (this.sharing >= sharingMax) return 'ErrGRPCRequestTooManyRequests';
      this.sharing++;
      return shared.finally(() => this.sharing--);
    }
    const comparison = this.compare(digest, password, hash).finally(() => this.comparisons.delete(digest));
    this.comparisons.set(digest, comparison);
    return comparison;
  }

  private async compare(digest: string, password: string, hash: string): Promise<Verification> {
    const isMatch = await this.runLimited(() => this.hashing.compare(password, hash));
    if (isMatch === undefined) return 'ErrGRPCRequestTooManyRequests';
    if (isMatch) {
      this.verified.add(digest);
      if (this.verified.size > verifiedMax) this.verified.delete(this.verified.values().next().value as string);
    }
    return isMatch;
  }

  /** Runs `action` as soon as fewer than `workersMax` run. Returns undefined when too many wait. */
  private async runLimited<Result>(action: () => Promise<Result>): Promise<Result | undefined> {
    if (this.running >= workersMax) {
      if (this.waiting.length >= waitingMax) return undefined;
      await new Promise<void>((resolve) => this.waiting.push(resolve));
    } else this.running++;
    try {
      return await action();
    } finally {
      // The next waiting task starts.
      const next = this.waiting.shift();
      if (next === undefined) this.running--;
      else next();
    }
  }
}
