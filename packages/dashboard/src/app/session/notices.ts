import { type Signal, signal } from '@preact/signals';
import type { Timer } from '@quorate/base';
import { pageClock } from '../../gateway/page-clock.ts';

const shownMs = 6_000;
const shownLongMs = 30_000;

/** Short messages about completed actions. */
export class Notices {
  readonly message: Signal<string> = signal('');
  private timer: Timer | undefined;

  show(message: string, { staysLong = false } = {}): void {
    this.timer?.cancel();
    this.message.value = message;
    this.timer = pageClock.setTimer(staysLong ? shownLongMs : shownMs, () => {
      this.message.value = '';
    });
  }
}
