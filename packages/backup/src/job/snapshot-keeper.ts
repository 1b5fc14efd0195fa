import { services } from '@quorate/api';
import { humanBytes, utf8ToBytes } from '@quorate/base';
import { formatDuration } from '@quorate/infrastructure';
import type { Period } from '../catalog.ts';
import { hashName, type SnapshotFields, snapshotName } from '../format/names.ts';
import { databaseOf } from '../format/snapshot-digest.ts';
import type { ClusterHead, ClusterReads } from './cluster-reads.ts';
import { type JobDeps, type JobOptions, wallMsOf } from './contract.ts';
import { backoffMs, type Pause } from './pause.ts';
import type { TimelineWriter } from './timeline-writer.ts';

const { Snapshot } = services.Maintenance.methods;

/** Changes of the size of the last snapshot cause the next one, which limits the work of a restore. Less than this never does. */
const changeBytesMin = 256 * 1024 * 1024;
/** Changes of users cause snapshots in at most this share of the time, and hashes take at most the second share. */
const usersShare = 0.1;
const hashShare = 0.001;
const retryMsMax = 300_000;
/** A snapshot fails when it makes no progress for this time. */
const silenceMs = 120_000;

/** The parts of one watch's time. They end together, so that no snapshot of a replaced cluster enters the timeline. */
export interface Session {
  readonly signal: AbortSignal;
  readonly pause: Pause;
  readonly reads: ClusterReads;
  /** @throws CodedError backup/timeline-end */
  readonly checkHead: () => Promise<ClusterHead>;
}

/** Saves the snapshots and the hashes of one timeline when they are due. */
export class SnapshotKeeper {
  private readonly deps: JobDeps;
  private readonly options: JobOptions;
  private readonly writer: TimelineWriter;
  private last: (SnapshotFields & { readonly bytes: number }) | undefined;
  /** The count of the writer at the last snapshot. */
  private changeBytes = 0;
  private durationMs = 0;
  private failures = 0;
  private retryMs = -Infinity;
  private users: { readonly checksum: string; readonly raftIndex: number } | undefined;
  private usersDueMs = -Infinity;
  private hashDueMs = -Infinity;
  private hashedRevision = 0;

  /** @param period the one that the writer continues */
  constructor(deps: JobDeps, options: JobOptions, writer: TimelineWriter, period: Period | undefined) {
    this.deps = deps;
    this.options = options;
    this.writer = writer;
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
    const { clock } = this.deps;
    const { timing } = this.options;
    for (; ; await session.pause.for(timing.probeMs)) {
      if (clock.nowMs() >= this.usersDueMs) {
        this.usersDueMs = clock.nowMs() + timing.usersMs;
        await this.attempt(session, 'users', () => this.readUsers(session.reads));
      }
      const reason = this.reasonForSnapshot();
      if (reason === undefined) await this.saveHashIfDue(session);
      else if (clock.nowMs() >= this.retryMs) {
        const isSaved = await this.attempt(session, 'snapshot', () => this.saveSnapshot(session, reason));
        this.failures = isSaved ? 0 : this.failures + 1;
        if (!isSaved) this.retryMs = clock.nowMs() + backoffMs(5 * timing.retryMs, this.failures, retryMsMax);
      }
    }
  }

  private async attempt({ signal }: Session, step: 'users' | 'snapshot' | 'hash', work: () => Promise<void>) {
    try {
      await work();
      this.deps.status.succeeded(step);
      return true;
    } catch (error) {
      signal.throwIfAborted();
      this.deps.status.failed(step, error);
      return false;
    }
  }

  /** etcd passes the reads of users through its log, so an idle cluster is not asked. */
  private async readUsers(reads: ClusterReads): Promise<void> {
    const before = await reads.raftIndex();
    if (before === this.users?.raftIndex) return;
    const { checksum, calls } = await reads.users();
    this.users = { checksum, raftIndex: Math.min(before + calls, await reads.raftIndex()) };
  }

  private reasonForSnapshot(): string | undefined {
    const { last, users } = this;
    if (last === undefined) return 'the changes need a snapshot';
    const ageMs = this.deps.clock.wallMs() - last.timeMs;
    if (ageMs >= this.options.snapshotIntervalMs) return 'the interval is over';
    if (this.writer.changeBytes - this.changeBytes > Math.max(changeBytesMin, last.bytes)) return 'much has changed';
    const hasNewUsers = users !== undefined && users.checksum !== last.users;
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
        ...{ users: this.users?.checksum ?? '00000000', job: this.options.job, isEncrypted: encoding.keys !== '' },
      };
      const name = snapshotName(this.writer.id, fields);
      await store.write(name, encoding.encrypt(checked(blobs(first))));
      this.last = { ...fields, bytes };
      this.changeBytes = changeBytes;
      this.durationMs = clock.nowMs() - startMs;
      this.hashDueMs = -Infinity;
      this.hashedRevision = 0;
      status.restorableRevision = Math.min(status.restorableRevision, fields.high);
      status.savedSnapshot(fields.timeMs, bytes);
      const took = formatDuration(Math.round(this.durationMs));
      logger.info('saved a snapshot', { file: name, size: humanBytes(bytes), took, reason });
    } finally {
      status.snapshotProgress = undefined;
      await responses.return();
    }
  }

  private async saveHashIfDue(session: Session): Promise<void> {
    const { clock, status, store } = this.deps;
    const { hashIntervalMs, timing } = this.options;
    if (hashIntervalMs === 0 || clock.nowMs() < this.hashDueMs || status.savedRevision <= this.hashedRevision) return;
    let durationMs = 0;
    await this.attempt(session, 'hash', async () => {
      await session.checkHead();
      const startMs = clock.nowMs();
      const fields = { timeMs: wallMsOf(clock), ...(await session.reads.hash()) };
      durationMs = clock.nowMs() - startMs;
      while (status.savedRevision < fields.revision) await session.pause.for(timing.probeMs);
      await store.write(hashName(this.writer.id, fields), utf8ToBytes(`${JSON.stringify(fields)}\n`));
      this.hashedRevision = fields.revision;
    });
    this.hashDueMs = clock.nowMs() + Math.max(hashIntervalMs, durationMs / hashShare);
  }
}
