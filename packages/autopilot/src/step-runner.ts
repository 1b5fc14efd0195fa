import { PeriodicTask } from '@quorate/base';
import { isDamagedPage } from '@quorate/storage';
import type { AutopilotDeps, PilotedMember } from './contract.ts';

export interface StepRunnerDeps extends Pick<AutopilotDeps, 'clock' | 'onFatal'> {
  readonly member: Pick<PilotedMember, 'store'>;
}

type Step = () => Promise<void> | void;

/** Runs the steps of periodic tasks until the member stops, and handles their failures. */
export class StepRunner {
  isStopped = false;
  private readonly deps: StepRunnerDeps;
  private readonly tasks: PeriodicTask[] = [];

  constructor(deps: StepRunnerDeps) {
    this.deps = deps;
  }

  every(pauseMs: number, step: Step): void {
    if (this.isStopped) return;
    const task = new PeriodicTask(this.deps.clock, pauseMs, () => this.guarded(step), 'approximate');
    this.tasks.push(task);
    task.start();
  }

  /** Runs a step and handles its failure. A synchronous step costs no promise. */
  guarded(step: Step): Promise<void> | void {
    const { member, onFatal } = this.deps;
    const store = member.store();
    // A step also fails when the member stops, or when a snapshot replaces the database that it uses. The member
    // decides by itself what follows from a damaged page.
    const fail = (error: unknown): void => {
      if (!this.isStopped && store === member.store() && !isDamagedPage(error)) onFatal(error);
    };
    try {
      const running = step();
      if (running instanceof Promise) return running.catch(fail);
    } catch (error) {
      fail(error);
    }
  }

  stop(): void {
    this.isStopped = true;
    for (const task of this.tasks) task.stop();
  }
}
