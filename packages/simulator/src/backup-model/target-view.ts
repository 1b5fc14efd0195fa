import {
  loadTimelines,
  type Moment,
  type Period,
  periodsOf,
  type RestoreDeps,
  withPlan,
  writeDatabase,
} from '@quorate/backup/core';
import { CodedError, hasCode, MemoryDisk, silentLogger } from '@quorate/base';
import { type BackupWorld, unchanged } from './backup-world.ts';
import { type RestoredState, stateOf } from './model-database.ts';
import { modelStore } from './model-store.ts';

export type Outcome = (RestoredState & { readonly timeline: string }) | CodedError;

/** Lists and restores the target as it is at one instant. */
export class TargetView {
  private readonly deps: RestoreDeps;

  constructor({ files, clock, random, deps }: BackupWorld) {
    const decoding = { sha256: deps.sha256, decompress: async (block: Uint8Array) => block, decrypt: () => unchanged };
    const store = modelStore(new Map(files), () => {});
    this.deps = { store, decoding, clock, random, disk: new MemoryDisk(), logger: silentLogger, showTime: String };
  }

  /** Returns what `list` offers. */
  async periods(): Promise<Period[]> {
    try {
      return (await loadTimelines(this.deps, undefined)).flatMap(periodsOf);
    } catch (error) {
      if (hasCode(error, 'backup/empty')) return [];
      throw error;
    }
  }

  async restore(moment: Moment): Promise<Outcome> {
    const { deps } = this;
    try {
      return await withPlan(deps, moment, async (plan) => {
        await writeDatabase(deps, plan, '/db');
        return { ...(await stateOf(deps.disk, deps.clock, '/db')), timeline: plan.period.timeline.id };
      });
    } catch (error) {
      if (error instanceof CodedError) return error;
      throw error;
    }
  }
}
