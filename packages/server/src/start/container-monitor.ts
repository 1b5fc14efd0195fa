import { type Clock, type Gauge, type Logger, type Metrics, PeriodicTask } from '@quorate/base';

export interface ContainerMonitorDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
  /** Returns the memory limit that a start would use now, or Infinity. */
  readonly nextLimitBytes: () => Promise<number>;
}

const checkMs = 10_000;
const repeatMs = 10 * 60_000;

/** Warns while the container has another memory limit than at the start, which has sized the heap and all caches. */
export class ContainerMonitor {
  private readonly deps: ContainerMonitorDeps;
  private readonly limitBytes: number;
  private readonly task: PeriodicTask;
  private readonly nextLimit: Gauge;
  private warned: { readonly bytes: number; readonly atMs: number } | undefined;

  constructor(deps: ContainerMonitorDeps, limitBytes: number) {
    this.deps = deps;
    this.limitBytes = limitBytes;
    const help = 'The memory that the member could use after a restart; 0 without a limit.';
    this.nextLimit = deps.metrics.gauge('quorate_memory_next_limit_bytes', help);
    this.nextLimit.set(Number.isFinite(limitBytes) ? limitBytes : 0);
    this.task = new PeriodicTask(deps.clock, checkMs, () => this.check(), 'approximate');
    this.task.start();
  }

  close(): void {
    this.task.stop();
  }

  private async check(): Promise<void> {
    const { clock, logger, nextLimitBytes } = this.deps;
    const [bytes, atMs] = [await nextLimitBytes(), clock.nowMs()];
    this.nextLimit.set(Number.isFinite(bytes) ? bytes : 0);
    if (bytes === this.limitBytes || (bytes === this.warned?.bytes && atMs < this.warned.atMs + repeatMs)) return;
    this.warned = { bytes, atMs };
    logger.warn('the memory limit of the container has changed; restart this member to use the new limit', {
      'memory-limit-bytes': Number.isFinite(this.limitBytes) ? this.limitBytes : 'none',
      'new-memory-limit-bytes': Number.isFinite(bytes) ? bytes : 'none',
    });
  }
}
