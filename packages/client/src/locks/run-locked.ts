import type { CancelSignal } from '../cancel-signal.ts';
import type { ClientParts } from '../client-parts.ts';
import { LeaseLostError } from '../errors.ts';
import { Lock } from './lock.ts';
import type { OwnedKey } from './owner-queue.ts';
import { TaskGuard } from './task-guard.ts';

class GuardedLock extends Lock {
  private readonly guard: TaskGuard;

  constructor(owned: OwnedKey, guard: TaskGuard) {
    super(owned);
    this.guard = guard;
  }

  override get signal(): CancelSignal {
    return this.guard.signal;
  }

  override get isHeld(): boolean {
    return this.guard.isHeld;
  }
}

/** Runs the task of `withLock`, and releases the lock when the task has ended. */
export async function runLocked<Result>(
  parts: ClientParts,
  name: string,
  owned: OwnedKey,
  task: (lock: Lock) => Promise<Result> | Result,
): Promise<Result> {
  // Nobody runs this task again, so it keeps the lock for the whole TTL.
  const guard = new TaskGuard(parts, owned.lease, `the task of the lock ${JSON.stringify(name)}`, 0);
  const lock = new GuardedLock(owned, guard);
  try {
    const result = await guard.run(
      () => task(lock),
      () => lock.isReleased,
    );
    if (!lock.isHeld && !lock.isReleased)
      throw new LeaseLostError(`the lock ${JSON.stringify(name)} was lost while the task was running`);
    return result;
  } finally {
    const { isAlive } = owned.lease;
    const released = lock.release().catch(() => {});
    // A lock that is lost expires by itself, and the cluster may be out of reach.
    if (isAlive) await released;
  }
}
