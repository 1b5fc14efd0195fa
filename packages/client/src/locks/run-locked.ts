import { services } from '@quorate/api';
import type { CancelSignal } from '../cancel-signal.ts';
import type { ClientParts } from '../client-parts.ts';
import { callPolicies } from '../connection/caller.ts';
import { LeaseLostError } from '../errors.ts';
import { Lock } from './lock.ts';
import type { OwnedKey } from './owner-queue.ts';
import { TaskGuard } from './task-guard.ts';

const { Txn } = services.KV.methods;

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

/** A client that closes no longer watches the key of its lock. In an outage, only the lease decides, as always. */
async function isKeyLost({ caller }: ClientParts, { comparisons }: OwnedKey): Promise<boolean> {
  const request = Txn.request.create({ compare: [...comparisons] });
  return await caller.call(Txn, request, callPolicies.read).then(
    ({ succeeded }) => !succeeded,
    () => false,
  );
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
    // A client that closes revokes the lease as soon as this function has ended, so the check is a part of it.
    const runAndCheck = async () => {
      const result = await task(lock);
      if (lock.isReleased || (owned.lease.isAlive && !(parts.closing.cancelled && (await isKeyLost(parts, owned)))))
        return result;
      throw new LeaseLostError(`the lock ${JSON.stringify(name)} was lost while the task was running`);
    };
    return await guard.run(runAndCheck, () => lock.isReleased);
  } finally {
    const { isAlive } = owned.lease;
    const released = lock.release().catch(() => {});
    // A lock that is lost expires by itself, and the cluster may be out of reach.
    if (isAlive) await released;
  }
}
