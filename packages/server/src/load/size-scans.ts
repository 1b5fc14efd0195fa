import { encodeBase64, type SizesResponse } from '@quorate/api';
import { CodedError, latin1ToBytes, type SliceScheduler } from '@quorate/base';
import { type MvccStore, measurePrefix, type PrefixSizesOptions } from '@quorate/state-machine';
import { type Call, metered } from '@quorate/transport';

export interface SizeScansDeps {
  readonly slices: SliceScheduler;
  readonly store: () => MvccStore;
  readonly isStopping: () => boolean;
}

/** Each running scan takes slices from the ranges of clients, so further scans wait. */
export const runningScansMax = 2;

/** A key can have more than a megabyte, so a response has only this part of it after the prefix. */
export const shownKeyBytesMax = 1024;

/** Measures the sizes below prefixes in slices. */
export class SizeScans {
  private readonly deps: SizeScansDeps;
  private running = 0;
  /** The service limits the number of its calls, and so the length of this queue. */
  private readonly waiting: (() => void)[] = [];

  constructor(deps: SizeScansDeps) {
    this.deps = deps;
  }

  /** @throws CodedError load/interrupted */
  async measure(call: Pick<Call, 'cancelled' | 'meter'>, query: PrefixSizesOptions): Promise<SizesResponse> {
    if (this.running < runningScansMax) this.running++;
    else await new Promise<void>((resolve) => this.waiting.push(resolve));
    try {
      return await this.scan(call, query);
    } finally {
      const next = this.waiting.shift();
      if (next === undefined) this.running--;
      else next();
    }
  }

  private async scan(call: Pick<Call, 'cancelled' | 'meter'>, query: PrefixSizesOptions): Promise<SizesResponse> {
    const store = this.deps.store();
    const revision = store.currentRevision;
    const steps = measurePrefix(store, query);
    for (;;) {
      const sizes = await this.deps.slices.run((slice) => {
        this.checkWanted(call, store);
        return metered(call, () => {
          let step = steps.next();
          while (!step.done && !slice.isOver()) step = steps.next();
          return step.value;
        });
      });
      if (sizes === undefined) continue;
      const shown = (key: string) => encodeBase64(latin1ToBytes(key.slice(0, query.prefix.length + shownKeyBytesMax)));
      const entries = sizes.entries.map((entry) => ({ ...entry, key: shown(entry.key) }));
      return { revision, ...sizes, entries };
    }
  }

  private checkWanted(call: Pick<Call, 'cancelled'>, store: MvccStore): void {
    const interrupted = (reason: string) => new CodedError('load/interrupted', reason);
    if (call.cancelled) throw interrupted('the call was cancelled');
    if (this.deps.isStopping()) throw interrupted('the member stops');
    if (this.deps.store() !== store) throw interrupted('a snapshot has replaced the data of the member; try again');
  }
}
