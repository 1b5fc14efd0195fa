import { utf8ToBytes } from '@quorate/base';
import { hashName } from '../format/names.ts';
import { type JobDeps, type JobOptions, wallMsOf } from './contract.ts';
import { attempt, type Session } from './session.ts';

/** The cluster computes hashes in at most this share of the time. */
const hashShare = 0.001;

/** Saves the hashes of the cluster with which `verify` compares a restore. */
export class HashKeeper {
  private readonly deps: JobDeps;
  private readonly options: JobOptions;
  private readonly timeline: string;
  private dueMs = -Infinity;
  private hashedRevision = 0;

  constructor(deps: JobDeps, options: JobOptions, timeline: string) {
    this.deps = deps;
    this.options = options;
    this.timeline = timeline;
  }

  /** Makes the next call save a hash, also of a cluster that has not changed. */
  makeDue(): void {
    this.dueMs = -Infinity;
    this.hashedRevision = 0;
  }

  async saveIfDue(session: Session): Promise<void> {
    const { clock, status, store } = this.deps;
    const { hashIntervalMs, timing } = this.options;
    if (hashIntervalMs === 0 || clock.nowMs() < this.dueMs || status.savedRevision <= this.hashedRevision) return;
    let durationMs = 0;
    await attempt(session, status, 'hash', async () => {
      await session.checkHead();
      const startMs = clock.nowMs();
      const fields = { timeMs: wallMsOf(clock), ...(await session.reads.hash()) };
      durationMs = clock.nowMs() - startMs;
      while (status.savedRevision < fields.revision) await session.pause.for(timing.probeMs);
      await store.write(hashName(this.timeline, fields), utf8ToBytes(`${JSON.stringify(fields)}\n`));
      this.hashedRevision = fields.revision;
    });
    this.dueMs = clock.nowMs() + Math.max(hashIntervalMs, durationMs / hashShare);
  }
}
