import { ActionLog } from './actions.ts';
import { NoSpaceAlarms } from './alarms/no-space-alarms.ts';
import { SpaceKeeper, type SpaceKeeperDeps, type SpaceKeeperOptions } from './space/space-keeper.ts';
import { StepRunner } from './step-runner.ts';

/**
 * Keeps history from stopping the writes of a member that has no autopilot. It compacts only near the quota or the
 * memory limit, and ends the alarm NOSPACE when the data fits again.
 */
export class QuotaKeeper {
  private readonly deps: SpaceKeeperDeps;
  private readonly options: SpaceKeeperOptions;
  private readonly steps: StepRunner;

  constructor(
    deps: Omit<SpaceKeeperDeps, 'log' | 'isStopped'>,
    { electionMs }: Pick<SpaceKeeperOptions, 'electionMs'>,
  ) {
    this.steps = new StepRunner(deps);
    this.deps = { ...deps, log: new ActionLog(deps, 'this member'), isStopped: () => this.steps.isStopped };
    this.options = { electionMs, keepsOldHistory: true };
  }

  start(): void {
    new SpaceKeeper(this.deps, this.options).startCompactions(this.steps);
    new NoSpaceAlarms(this.deps, this.options).start(this.steps);
  }

  stop(): void {
    this.steps.stop();
  }
}
