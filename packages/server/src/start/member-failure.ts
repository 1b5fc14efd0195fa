import { attempt, type Clock, Deferred, type Logger, messageOf, throwUncaught } from '@quorate/base';

export interface MemberFailureDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly onFatal: (error: unknown) => void;
}

/** A disk that hangs can keep the files open forever. The program learns of the failure after this time anyway. */
export const closingMsMax = 10_000;

/** Ends a member that has failed. Only the first error counts, because the later ones are its consequences. */
export class MemberFailure {
  private readonly deps: MemberFailureDeps;
  /** Resolves when `onFatal` has run. It is undefined while the member has not failed. */
  reported: Promise<void> | undefined;

  constructor(deps: MemberFailureDeps) {
    this.deps = deps;
  }

  /** Logs the error, closes the member's files and ports with `close`, and then reports the error. */
  end(error: unknown, close: () => Promise<unknown>): void {
    const { clock, logger } = this.deps;
    this.reported ??= (async () => {
      // The part that has failed first returns to its caller.
      await undefined;
      attempt(() => logger.error('the member has stopped', { error: messageOf(error) }));
      const closed = new Deferred();
      const timer = clock.setTimer(closingMsMax, () => closed.resolve());
      await Promise.race([Promise.allSettled([close()]), closed.promise]);
      timer.cancel();
      await this.callOnFatal(error);
    })();
  }

  /** Reports the error of a member that has already logged it and is closed. */
  report(error: unknown): void {
    this.reported ??= this.callOnFatal(error);
  }

  /** Lets a program that ends its process at the failure do so before the member serves or logs anything more. */
  reportAtOnce(error: unknown): void {
    if (this.reported !== undefined) return;
    this.reported = Promise.resolve();
    try {
      this.deps.onFatal(error);
    } catch (thrown) {
      throwUncaught(this.deps.clock, thrown);
    }
  }

  /** In a fresh turn of the event loop, no code of the member can catch what `onFatal` throws. */
  private callOnFatal(error: unknown): Promise<void> {
    const { clock, onFatal } = this.deps;
    return new Promise((resolve) =>
      clock.defer(() => {
        resolve();
        onFatal(error);
      }),
    );
  }
}
