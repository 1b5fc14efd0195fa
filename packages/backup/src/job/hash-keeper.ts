import { encodeHash } from '../format/hash.ts';
import { hashName } from '../format/names.ts';
import type { RunClock } from './clocks.ts';
import type { JobContext, JobOptions } from './contract.ts';
import { readMembers, type Session } from './session.ts';
import type { TimelineWriter } from './timeline-writer.ts';

/** The cluster computes hashes in at most this share of the time. */
const hashShare = 0.001;

/** Saves the hashes of the cluster with which `verify` compares a restore. */
export class HashKeeper {
  private readonly deps: JobContext & { readonly run: RunClock; readonly writer: TimelineWriter };
  private readonly options: JobOptions;
  private dueMs = -Infinity;
  private hashedRevision = 0;

  constructor(deps: HashKeeper['deps'], options: JobOptions) {
    this.deps = deps;
    this.options = options;
  }

  /** Makes the next call save a hash, also of a cluster that has not changed. */
  makeDue(): void {
    this.dueMs = -Infinity;
    this.hashedRevision = 0;
  }

  async saveIfDue(session: Session): Promise<void> {
    const { clock, report, store, wall, run, writer } = this.deps;
    const { hashIntervalMs, timing } = this.options;
    if (hashIntervalMs === 0 || clock.nowMs() < this.dueMs || writer.savedRevision <= this.hashedRevision) return;
    let durationMs = 0;
    await report.attempt('hash', session.scope, async () => {
      const { members } = await readMembers(session);
      const [startMs, { wallMs: timeMs, job }, runMs] = [clock.nowMs(), wall.read(), run.next()];
      const fields = { timeMs, ...(await session.reads.hash()) };
      durationMs = clock.nowMs() - startMs;
      await session.checkStatus();
      while (writer.savedRevision < fields.revision) await session.scope.for(timing.probeMs);
      await store.write(hashName(writer.id, fields), encodeHash({ ...fields, members: [...members], job, runMs }));
      this.hashedRevision = fields.revision;
    });
    this.dueMs = clock.nowMs() + Math.max(hashIntervalMs, durationMs / hashShare);
  }
}
