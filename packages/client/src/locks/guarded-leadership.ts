import type { CancelSignal } from '../cancel-signal.ts';
import type { ClientParts } from '../client-parts.ts';
import { LeaseLostError } from '../errors.ts';
import type { KeyValueReader } from '../keys/key-value.ts';
import { Leadership } from './election.ts';
import type { OwnedKey } from './owner-queue.ts';
import { TaskGuard } from './task-guard.ts';

/** A task has this share of the TTL to stop, before its lease may expire. */
const stopShare = 1 / 5;

/** A leadership that ends some time before its lease, so that a task can stop before another client leads. */
export class GuardedLeadership<Value> extends Leadership<Value> {
  readonly guard: TaskGuard;

  constructor(parts: ClientParts, reader: KeyValueReader<Value>, owned: OwnedKey, description: string) {
    super(parts, reader, owned);
    this.guard = new TaskGuard(parts, owned.lease, description, stopShare);
  }

  override get signal(): CancelSignal {
    return this.guard.signal;
  }

  override get isHeld(): boolean {
    return this.guard.isHeld;
  }

  /** The candidate resigns when the task has ended, so a task may await this call. */
  override async release(): Promise<void> {
    this.guard.end(new LeaseLostError('the leader has resigned'));
  }
}
