import { finishSteps, latin1ToBytes, type Random, silentLogger } from '@quorate/base';
import type { ManualClock } from '@quorate/base/testing';
import { createMemoryBackend } from '@quorate/storage';
import type { ChangeObserver, History } from '../../mvcc/contract.ts';
import { MvccStore } from '../../mvcc/store.ts';
import { type NaiveOperation, NaiveStore } from './naive-store.ts';

const put = { lease: 0n, prevKv: false, ignoreValue: false, ignoreLease: false };

/** Writes to the real store, which the hub reads, and to the naive one, which has the expected events. */
export class CombinedStore extends NaiveStore {
  /** The transactions count as long, so that the watchers read them from the history. */
  isSuspending = false;
  private readonly real: MvccStore;

  constructor(clock: ManualClock, random: Random) {
    super();
    this.real = new MvccStore(
      { backend: createMemoryBackend({ clock }), clock, random, logger: silentLogger },
      { compactionBatch: 5, compactionPauseMs: 10 },
    );
  }

  override get history(): History {
    return this.real;
  }

  override setObserver(observer: ChangeObserver): void {
    this.real.setObserver(observer);
  }

  override write(operations: readonly NaiveOperation[]): void {
    super.write(operations);
    this.real.begin();
    for (const operation of operations) {
      if ('put' in operation) {
        const key = latin1ToBytes(operation.put);
        this.real.putRequest({ ...put, key, value: latin1ToBytes(operation.value) });
      } else this.real.deleteRange(latin1ToBytes(operation.delete), new Uint8Array(0), false);
    }
    if (this.isSuspending) this.real.suspend();
    this.real.resume();
    const steps = this.real.end();
    if (steps !== undefined) finishSteps(steps);
    if (this.real.currentRevision !== this.currentRevision) throw new Error('the stores disagree on the revision');
  }

  override compact(revision: number): void {
    super.compact(revision);
    this.real.compact(revision);
  }
}
