import { restartCode } from '@quorate/autopilot';
import { type Clock, CodedError } from '@quorate/base';

/** Turns a damaged page that a running member reads into one failure, after which the member starts again and heals. */
export class DamageReports {
  private readonly clock: Clock;
  private readonly fail: (error: unknown) => void;
  private damage: Error | undefined;
  private hasFailed = false;

  constructor(clock: Clock, fail: (error: unknown) => void) {
    this.clock = clock;
    this.fail = fail;
  }

  /**
   * The read is about to throw this error, and its callers may be in any state. So the member fails in a later turn.
   */
  onDamage(error: Error): void {
    this.damage ??= error;
    this.clock.defer(() => this.onFatal(error));
  }

  /** After damage, all other failures are its consequences. */
  onFatal(error: unknown): void {
    const { damage } = this;
    if (damage === undefined) this.fail(error);
    else if (!this.hasFailed) {
      this.hasFailed = true;
      this.fail(new CodedError(restartCode, `the database is damaged: ${damage.message}`, { cause: damage }));
    }
  }

  /** Returns a clock for background work that reads the database. Its error would otherwise end the process. */
  guardedClock(): Clock {
    const { clock } = this;
    const defer = (callback: () => void) =>
      clock.defer(() => {
        try {
          callback();
        } catch (error) {
          if (this.damage === undefined) throw error;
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
