import { restartCode } from '@quorate/autopilot';
import { type Clock, CodedError } from '@quorate/base';
import { damagedPageIn } from '@quorate/storage';

/** A disk that returns damaged pages this often must be replaced, and each start reads the whole database. */
export const damagesMax = 3;
export const damagesWithinMs = 600_000;

/** Turns the failure of a running member at a damaged page into one request to start the member again. */
export class DamageReports {
  private readonly clock: Clock;
  private readonly fail: (error: unknown, isStateWhole: boolean) => void;
  private hasFailed = false;
  private isDamaged = false;

  /** @param fail if `isStateWhole` is false, an entry may be half applied */
  constructor(clock: Clock, fail: (error: unknown, isStateWhole: boolean) => void) {
    this.clock = clock;
    this.fail = fail;
  }

  /** After a failure at damage, all other failures are its consequences. */
  onFatal(error: unknown, isStateWhole = false): void {
    if (this.isDamaged) return;
    const cause = damagedPageIn(error);
    this.hasFailed = true;
    this.isDamaged = cause !== undefined;
    const restart = cause && new CodedError(restartCode, `the database is damaged: ${cause.message}`, { cause });
    this.fail(restart ?? error, isStateWhole);
  }

  /** Returns a clock for background work. Beside a half applied entry, its error would otherwise end the process. */
  guardedClock(): Clock {
    const { clock } = this;
    const defer = (callback: () => void) =>
      clock.defer(() => {
        try {
          callback();
        } catch (error) {
          if (!this.hasFailed) throw error;
        }
      });
    return {
      nowMs: () => clock.nowMs(),
      wallMs: () => clock.wallMs(),
      setTimer: clock.setTimer.bind(clock),
      defer,
    };
  }
}
