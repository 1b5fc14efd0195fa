import { encodeHash, type HashOrigin } from '../format/hash.ts';
import { isSuspect } from '../format/manifest.ts';
import { type HashFields, hashName } from '../format/names.ts';
import type { RunClock } from './clocks.ts';
import { compareHash } from './compare-hash.ts';
import type { JobContext, JobOptions } from './contract.ts';
import type { ManifestKeeper } from './manifest-keeper.ts';
import { readMembers, type Session } from './session.ts';
import { isTimelineEnd } from './timeline-end.ts';
import type { TimelineWriter } from './timeline-writer.ts';

/** The cluster computes hashes in at most this share of the time. */
const hashShare = 0.001;
/** The same for the comparisons after new connections. */
const comparisonShare = 0.01;

/** Saves the hashes of the cluster with which `verify` compares a restore. */
export class HashKeeper {
  private readonly deps: JobContext & {
    readonly run: RunClock;
    readonly writer: TimelineWriter;
    readonly manifest: ManifestKeeper;
  };
  private readonly options: JobOptions;
  private dueMs = -Infinity;
  private hashedRevision = 0;
  private last: (HashFields & HashOrigin & { readonly session: Session }) | undefined;
  /** The next comparison waits until this time. */
  private restedMs = -Infinity;

  constructor(deps: HashKeeper['deps'], options: JobOptions) {
    this.deps = deps;
    this.options = options;
  }

  /** Makes the next call save a hash, also of a cluster that has not changed. */
  makeDue(): void {
    this.dueMs = -Infinity;
    this.hashedRevision = 0;
  }

  /**
   * After a new connection, the job may see another member, or a member whose data was repaired. That member must
   * confirm the last hash.
   * @param onUnconfirmed is called if the member cannot give the hash
   */
  async compareIfDue(session: Session, onUnconfirmed: () => void): Promise<void> {
    const { clock, report, manifest } = this.deps;
    const { last } = this;
    if (last === undefined || last.session === session || clock.nowMs() < this.restedMs) return;
    this.last = { ...last, session };
    if (last.revision < 2 || isSuspect(manifest.current, last.members, last.runMs)) return;
    const startMs = clock.nowMs();
    await report.attempt('hash', session.scope, () =>
      compareHash(session.reads, last).then(
        (isEqual) => isEqual || onUnconfirmed(),
        (error: unknown) => {
          if (isTimelineEnd(error)) session.scope.end(error);
          else if (!session.scope.signal.aborted) onUnconfirmed();
          throw error;
        },
      ),
    );
    this.restedMs = startMs + (clock.nowMs() - startMs) / comparisonShare;
  }

  async saveIfDue(session: Session): Promise<void> {
    const { clock, report, store, wall, run, writer } = this.deps;
    const { hashIntervalMs, timing } = this.options;
    if (hashIntervalMs === 0 || clock.nowMs() < this.dueMs || writer.savedRevision <= this.hashedRevision) return;
    // A new hash must not replace a hash that still waits for its comparison.
    if (this.last !== undefined && this.last.session !== session) return;
    let durationMs = 0;
    await report.attempt('hash', session.scope, async () => {
      const { members } = await readMembers(session);
      const [startMs, { wallMs: timeMs, job }, runMs] = [clock.nowMs(), wall.read(), run.next()];
      const fields = { timeMs, ...(await session.reads.hash()) };
      durationMs = clock.nowMs() - startMs;
      await session.checkStatus();
      while (writer.savedRevision < fields.revision) await session.scope.for(timing.probeMs);
      const hash = { ...fields, members: [...members], job, runMs };
      await store.write(hashName(writer.id, fields), encodeHash(hash));
      this.last = { ...hash, session };
      this.hashedRevision = fields.revision;
    });
    this.dueMs = clock.nowMs() + Math.max(hashIntervalMs, durationMs / hashShare);
  }
}
