import { CodedError, hasCode, messageOf } from '@quorate/base';
import {
  checkSetAside,
  type InspectionDeps,
  inspectDirectory,
  RepairHistory,
  type Repairs,
  removeFiles,
  repairPauseMs,
  replaceFiles,
  withLock,
} from '@quorate/recovery';
import type { DataDirectoryLayout } from '@quorate/storage';

/** Makes the changes that the autopilot needs in the directory of a member that is not open. */
export class OwnFiles {
  readonly history: RepairHistory;
  private readonly deps: InspectionDeps;
  private readonly layout: DataDirectoryLayout;
  private readonly createdMs: number;

  constructor(deps: InspectionDeps, layout: DataDirectoryLayout) {
    this.deps = deps;
    this.layout = layout;
    this.createdMs = deps.clock.nowMs();
    this.history = new RepairHistory(deps, layout);
  }

  /** The start of the member, by the wall clock as it is set now. */
  private get startMs(): number {
    const { clock } = this.deps;
    return clock.wallMs() - (clock.nowMs() - this.createdMs);
  }

  /** Returns the time that must pass before the next repair. */
  pauseMs({ timesMs }: Repairs): number {
    return repairPauseMs(timesMs, this.deps.clock.wallMs(), this.startMs);
  }

  remember(change: Partial<Repairs>): Promise<void> {
    return withLock(this.deps, this.layout, () => this.history.update(change));
  }

  removeLog(): Promise<void> {
    return withLock(this.deps, this.layout, () => removeFiles(this.deps.disk, this.layout.wal));
  }

  /** Returns the reason why this member could not replace its files now. */
  findObstacle(): Promise<string | undefined> {
    return checkSetAside(this.deps.disk, this.layout).then(
      () => undefined,
      (error: unknown) => {
        if (hasCode(error, 'io/stopped')) throw error;
        return `this member cannot change its directories: ${messageOf(error)}`;
      },
    );
  }

  /** Finishes an interrupted {@link setAside}, unless a recovery has given the directory other files meanwhile. */
  async finish(): Promise<void> {
    const { deps, layout } = this;
    await withLock(deps, layout, async () => {
      if ((await inspectDirectory(deps, layout)).kind === 'incomplete') await replaceFiles(deps, layout, this.startMs);
    });
  }

  /** Sets the files aside. @returns their new paths */
  async setAside(): Promise<DataDirectoryLayout> {
    const { deps, layout } = this;
    const copy = await withLock(deps, layout, () => replaceFiles(deps, layout, this.startMs));
    if (copy !== undefined) return copy;
    throw new CodedError(
      'datadir/unfinished-recovery',
      `a recovery has begun in ${layout.root}: run \`quorate recover\` again`,
    );
  }
}
