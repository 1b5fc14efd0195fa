import { services } from '@quorate/api';
import { type Clock, Deferred, withTimeout } from '@quorate/base';
import { ClosedError } from '../errors.ts';

/** A client that closes still revokes its leases, and its calls may need a token. */
const closingPaths: ReadonlySet<string> = new Set([
  services.Lease.methods.LeaseRevoke.path,
  services.Auth.methods.Authenticate.path,
]);

/** Counts the unary calls in progress, so that `close` can let them finish. */
export class PendingCalls {
  private readonly clock: Clock;
  private count = 0;
  private idle: Deferred | undefined;
  private closed: Promise<void> | undefined;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** @throws ClosedError */
  begin(path: string): void {
    if (this.closed !== undefined && !closingPaths.has(path)) throw new ClosedError();
    this.count++;
  }

  end(): void {
    if (--this.count === 0) this.idle?.resolve();
  }

  /** Rejects new calls. Resolves when the others have ended, or `timeoutMs` after the first call of this method. */
  close(timeoutMs: number): Promise<void> {
    this.idle ??= new Deferred();
    this.closed ??=
      this.count === 0 ? Promise.resolve() : withTimeout(this.clock, timeoutMs, this.idle.promise, () => {});
    return this.closed;
  }
}
