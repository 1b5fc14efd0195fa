import { type Signal, signal } from '@preact/signals';
import type { Timer } from '@quorate/base';
import { pageClock } from '../../gateway/page-clock.ts';

const shownMs = 6_000;

/** Short messages about completed actions. */
export class Notices {
  readonly message: Signal<string> = signal('');
  private timer: Timer | undefined;

  show(message: string): void {
    this.timer?.cancel();
    this.message.value = message;
    this.timer = pageClock.setTimer(shownMs, () => {
      this.message.value = '';
    });
  }
}
