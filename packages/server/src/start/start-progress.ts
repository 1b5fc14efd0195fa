import { type Clock, type Logger, PeriodicTask } from '@quorate/base';
import { formatDuration } from '@quorate/text-formats';
import type { StartStep } from '../contracts/start-step.ts';

/** A shorter start reports nothing. */
export const reportEveryMs = 5_000;

export interface StartProgressDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Receives each report as a short text, such as `reading the keys, 40%`. */
  readonly onProgress: ((text: string) => void) | undefined;
}

/** Reports the progress of a long start. It does not repeat a report, so each report shows that the start advances. */
export class StartProgress {
  private readonly deps: StartProgressDeps;
  private readonly task: PeriodicTask;
  private readonly sinceMs: number;
  private step: StartStep | undefined;
  private share: number | undefined;
  private reported = '';

  constructor(deps: StartProgressDeps) {
    this.deps = deps;
    this.sinceMs = deps.clock.nowMs();
    this.task = new PeriodicTask(deps.clock, reportEveryMs, () => this.report());
    this.task.start();
  }

  observe(step: StartStep, share?: number): void {
    this.step = step;
    this.share = share;
  }

  /** Ends the reports. A running member also loads snapshots, and these loads are not part of its start. */
  close(): void {
    this.task.stop();
  }

  private report(): void {
    const { step, share } = this;
    if (step === undefined) return;
    const percent = share === undefined ? undefined : Math.floor(share * 100);
    const text = percent === undefined ? step : `${step}, ${percent}%`;
    if (text === this.reported) return;
    this.reported = text;
    const { clock, logger, onProgress } = this.deps;
    const elapsed = formatDuration(Math.round((clock.nowMs() - this.sinceMs) / 1000) * 1000);
    logger.info('the member is still starting', { step, ...(percent === undefined ? {} : { percent }), elapsed });
    onProgress?.(text);
  }
}
