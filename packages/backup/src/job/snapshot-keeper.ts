import { services } from '@quorate/api';
import { humanBytes } from '@quorate/base';
import { formatDuration } from '@quorate/infrastructure';
import type { Period } from '../catalog.ts';
import { type SnapshotFields, snapshotName } from '../format/names.ts';
import { databaseOf } from '../format/snapshot-digest.ts';
import type { JobDeps, JobOptions } from './contract.ts';
import { HashKeeper } from './hash-keeper.ts';
import { backoffMs } from './pause.ts';
import { attempt, type Session } from './session.ts';
import type { TimelineWriter } from './timeline-writer.ts';
import { UserPoller } from './user-poller.ts';

const { Snapshot } = services.Maintenance.methods;

/** Changes of the size of the last snapshot cause the next one, which limits the work of a restore. Less than this never does. */
const changeBytesMin = 256 * 1024 * 1024;
/** Changes of users cause snapshots in at most this share of the time. */
const usersShare = 0.1;
const retryMsMax = 300_000;
/** A snapshot fails when it makes no progress for this time. */
const silenceMs = 120_000;

/** Saves the snapshots of one timeline when they are due. The polls of users and the hashes run between them, one at a time. */
export class SnapshotKeeper {
  private readonly deps: JobDeps;
  private readonly options: JobOptions;
  private readonly writer: TimelineWriter;
  private readonly users: UserPoller;
  private readonly hashes: HashKeeper;
  private last: (SnapshotFields & { readonly bytes: number }) | undefined;
  /** The count of the writer at the last snapshot. */
  private changeBytes = 0;
  private durationMs = 0;
  private failures = 0;
  private retryMs = -Infinity;

  /** @param period the one that the writer continues */
  constructor(deps: JobDeps, options: JobOptions, writer: TimelineWriter, period: Period | undefined) {
    this.deps = deps;
    this.options = options;
    this.writer = writer;
    this.users = new UserPoller(deps, options);
    this.hashes = new HashKeeper(deps, options, writer.id);
    const last = period?.snapshots.at(-1);
    this.last = last;
    deps.status.restorableRevision = period?.firstRevision ?? Infinity;
    if (period === undefined || last === undefined) return;
    deps.status.savedSnapshot(last.timeMs, 0);
    for (const { after, bytes } of period.segments) if (after >= last.low) this.changeBytes -= bytes;
  }

  /** The name of the last snapshot, which the target must have. */
  get lastName(): string | undefined {
    return this.last && snapshotName(this.writer.id, this.last);
  }

  /** Files are missing, so that only a new snapshot makes the later changes useful. */
  startAgain(): void {
    this.last = undefined;
    this.deps.status.restorableRevision = Infinity;
  }

  /** Runs until the session ends. */
  async run(session: Session): Promise<never> {
    const { clock, status } = this.deps;
    const { timing } = this.options;
    for (; ; await session.pause.for(timing.probeMs)) {
      await this.users.pollIfDue(session);
      const reason = this.reasonForSnapshot();
      if (reason === undefined) await this.hashes.saveIfDue(session);
      else if (clock.nowMs() >= this.retryMs) {
        const isSaved = await attempt(session, status, 'snapshot', () => this.saveSnapshot(session, reason));
        this.failures = isSaved ? 0 : this.failures + 1;
        if (!isSaved) this.retryMs = clock.nowMs() + backoffMs(5 * timing.retryMs, this.failures, retryMsMax);
      }
    }
  }

  private reasonForSnapshot(): string | undefined {
    const { last, users } = this;
    if (last === undefined) return 'the changes need a snapshot';
    const ageMs = this.deps.clock.wallMs() - last.timeMs;
    if (ageMs >= this.options.snapshotIntervalMs) return 'the interval is over';
    if (this.writer.changeBytes - this.changeBytes > Math.max(changeBytesMin, last.bytes)) return 'much has changed';
    const hasNewUsers = users.checksum !== undefined && users.checksum !== last.users;
    // Only a snapshot has the hashes of the passwords.
    return hasNewUsers && ageMs >= this.durationMs / usersShare ? 'users or roles have changed' : undefined;
  }

  private async saveSnapshot({ signal, checkHead }: Session, reason: string): Promise<void> {
    const { client, clock, encoding, logger, status, store } = this.deps;
    const startMs = clock.nowMs();
    const { changeBytes } = this.writer;
    const before = await checkHead();
    const silence = new AbortController();
    const responses = client.stream(Snapshot, {}, { signal: AbortSignal.any([signal, silence.signal]) });
    const next = () => {
      const timer = clock.setTimer(silenceMs, () => silence.abort(new Error('the member sends nothing')));
      return responses.next().finally(() => timer.cancel());
    };
    let bytes = 0;
    async function* blobs(first: Awaited<ReturnType<typeof next>>): AsyncGenerator<Uint8Array> {
      for (let response = first; !response.done; response = await next()) {
        bytes += response.value.blob.length;
        status.snapshotProgress = { bytes, totalBytes: bytes + response.value.remainingBytes };
        yield response.value.blob;
      }
    }
    async function* checked(snapshot: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
      const digest = yield* databaseOf(encoding, snapshot);
      if (digest === undefined) throw new Error('the snapshot of the member does not match its checksum');
      yield digest;
    }
    try {
      const first = await next();
      const after = await checkHead();
      // Another member may not have applied the revision of the first read.
      if (after.memberId !== before.memberId) throw new Error('the client has moved to another member');
      const fields = {
        ...{ low: before.revision, high: after.revision, timeMs: after.byMs },
        ...{ users: this.users.checksum ?? '00000000', job: this.options.job, isEncrypted: encoding.keys !== '' },
      };
      const name = snapshotName(this.writer.id, fields);
      await store.write(name, encoding.encrypt(checked(blobs(first))));
      this.last = { ...fields, bytes };
      this.changeBytes = changeBytes;
      this.durationMs = clock.nowMs() - startMs;
      this.hashes.makeDue();
      status.restorableRevision = Math.min(status.restorableRevision, fields.high);
      status.savedSnapshot(fields.timeMs, bytes);
      const took = formatDuration(Math.round(this.durationMs));
      logger.info('saved a snapshot', { file: name, size: humanBytes(bytes), took, reason });
    } finally {
      status.snapshotProgress = undefined;
      await responses.return();
    }
  }
}
