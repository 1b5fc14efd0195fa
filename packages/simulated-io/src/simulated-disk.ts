import { type DiskFault, type DiskOperation, MemoryDisk, type Random } from '@quorate/base';
import { exponential } from './random-sources.ts';

/** A planned fault of a disk, counted from now on. */
export interface PlannedDiskFault {
  readonly operation: 'any' | DiskOperation;
  /** The number of such operations that succeed before the fault; 0 for the next one. */
  skip: number;
  /** Counting begins with the first operation on a file whose path ends with this text. */
  pathSuffix?: string | undefined;
  readonly fault: DiskFault;
  /** The disk calls it right before the fault. If it returns false, there is no fault. */
  readonly beforeFault?: ((path: string) => boolean) | undefined;
}

export interface DiskSpeed {
  /** The mean duration of a sync. */
  readonly syncMs: number;
  /** The mean duration of any other operation. */
  readonly otherMs: number;
  /** Each operation takes exactly its mean. */
  readonly isSteady?: boolean;
  /** The disk has the rules of Windows. */
  readonly isWindows?: boolean;
}

export interface SimulatedDiskDeps {
  readonly random: Random;
  readonly nowMs: () => number;
  /** Operations of the simulator on the disk of a stopped node take no time and never fail. */
  readonly isUp: () => boolean;
  /** Runs a callback on the node, in its current process. */
  readonly after: (delayMs: number, callback: () => void) => void;
  /** The node crashes in the middle of this operation. */
  readonly onCrash: (operation: DiskOperation, path: string) => void;
  /** The operation is about to fail. */
  readonly onFault: (fault: DiskFault, operation: DiskOperation, path: string) => void;
}

const isSync: Partial<Record<DiskOperation, boolean>> = { datasync: true, sync: true, 'sync-directory': true };
const isInstant: Partial<Record<DiskOperation, boolean>> = { lock: true, close: true };

/** The disk of a simulated node. Its operations take time, and fail as planned. */
export class SimulatedDisk {
  readonly disk: MemoryDisk;
  readonly plannedFaults: PlannedDiskFault[] = [];
  /** No operation completes before this time. */
  stalledUntilMs = 0;
  /** The stall applies only to files whose path ends with this text. */
  stalledPathSuffix = '';
  /** The factor by which operations are slower. */
  slowdown = 1;
  /** The slowdown applies only to files whose path ends with this text. */
  slowPathSuffix = '';
  /** Every write that reaches a further block fails with ENOSPC. */
  isFull = false;
  /** The number of operations while the node was running. */
  operations = 0;
  private readonly deps: SimulatedDiskDeps;
  readonly speed: DiskSpeed;

  constructor(deps: SimulatedDiskDeps, speed: DiskSpeed) {
    this.deps = deps;
    this.speed = speed;
    this.disk = new MemoryDisk({
      isWindows: speed.isWindows === true,
      onOperation: (operation, path) => this.beginOperation(operation, path),
      settle: (operation, path) => this.settle(operation, path),
    });
  }

  private beginOperation(operation: DiskOperation, path: string): DiskFault | undefined {
    if (!this.deps.isUp()) return undefined;
    this.operations++;
    const fault =
      this.nextFault(operation, path) ?? (this.isFull && operation === 'write' ? 'no-more-blocks' : undefined);
    if (fault === 'crash') this.deps.onCrash(operation, path);
    else if (fault !== undefined) this.deps.onFault(fault, operation, path);
    return fault;
  }

  private nextFault(operation: DiskOperation, path: string): DiskFault | undefined {
    for (let i = 0; i < this.plannedFaults.length; i++) {
      const plan = this.plannedFaults[i] as PlannedDiskFault;
      if (plan.operation !== 'any' && plan.operation !== operation) continue;
      if (plan.pathSuffix !== undefined && !path.endsWith(plan.pathSuffix)) continue;
      plan.pathSuffix = undefined;
      if (plan.skip-- > 0) continue;
      this.plannedFaults.splice(i, 1);
      return plan.beforeFault?.(path) === false ? undefined : plan.fault;
    }
    return undefined;
  }

  private settle(operation: DiskOperation, path: string): Promise<void> | undefined {
    if (isInstant[operation] === true || !this.deps.isUp()) return undefined;
    const { random, nowMs, after } = this.deps;
    const mean = isSync[operation] === true ? this.speed.syncMs : this.speed.otherMs;
    const slowdown = path.endsWith(this.slowPathSuffix) ? this.slowdown : 1;
    const usualMs = this.speed.isSteady === true ? mean : exponential(random, mean);
    const stalledMs = path.endsWith(this.stalledPathSuffix) ? Math.max(0, this.stalledUntilMs - nowMs()) : 0;
    const tookMs = usualMs * slowdown + stalledMs;
    return new Promise((resolve) => after(tookMs, resolve));
  }
}
