import { backoffMs, crc32c, hasCode, messageOf } from '@quorate/base';
import { type Period, periodsOf } from '../catalog/periods.ts';
import type { Snapshot, Timeline } from '../catalog/timeline.ts';
import { damaged } from '../errors.ts';
import type { SegmentFile } from '../format/names.ts';
import { loadSegment } from '../format/segment.ts';
import { databaseOf } from '../format/snapshot-digest.ts';
import type { JobContext, JobOptions } from './contract.ts';
import type { Scope } from './scope.ts';

/** The checker reads one file at a time, and pauses after each piece, so that it leaves the target to the writer. */
const pieceBytes = 1024 * 1024;
const pieceMs = 16;
/** A larger backup is checked less often, so that the regular checks read at most this much in each `checkMs`. */
const roundBytesMax = 1024 * 1024 * 1024;
const roundFilesMax = 1_000;
/** After this many failed checks in a row, a new snapshot replaces files that the target lists but cannot read. */
const readFailuresMax = 3;

/** A snapshot is `unknown` if it is archived, cannot be read, or is encrypted and has no checksum in the manifest. */
export type Verdict = 'intact' | 'damaged' | 'unknown';

interface CheckerDeps extends JobContext {
  /** Is called when a check has a result that the next listing must use. */
  readonly onResult: () => void;
  /** Is called when the checker cannot tell whether the latest moment can be restored from this snapshot. */
  readonly onDoubt: (snapshot: Snapshot) => void;
  /** Is called when the latest moment needs a damaged file. */
  readonly onDamage: (snapshot: Snapshot) => void;
  readonly onIntact: () => void;
}

/**
 * Reads files back from the target, and compares them with their checksums, which needs no key. It checks each new
 * snapshot, the files of the latest moment at the start and regularly, and the snapshots that the retention relies on.
 */
export class FileChecker {
  /** The names of the files that have failed a check. */
  readonly damaged = new Set<string>();
  private readonly deps: CheckerDeps;
  private readonly timing: JobOptions['timing'];
  private readonly scope: Scope;
  private readonly verdicts = new Map<string, { readonly verdict: Verdict; readonly untilMs: number }>();
  private readonly requests = new Map<string, { readonly timeline: Timeline; readonly snapshot: Snapshot }>();
  private latest: Period | undefined;
  private checkedName: string | undefined;
  private roundMs = -Infinity;
  private retryMs = -Infinity;
  private failures = 0;
  private unpausedBytes = 0;

  constructor(deps: CheckerDeps, { timing }: JobOptions, scope: Scope) {
    this.deps = deps;
    this.timing = timing;
    this.scope = scope;
  }

  /** Takes a new listing of the timeline that the job writes. */
  takeListing(own: Timeline): void {
    const nowMs = this.deps.clock.nowMs();
    for (const [name, { untilMs }] of this.verdicts) if (untilMs < nowMs) this.verdicts.delete(name);
    this.latest = periodsOf(own).at(-1);
    this.scope.wake();
  }

  /** Returns the result of a recent check. */
  verdictOf({ name }: Snapshot): Verdict | undefined {
    return this.damaged.has(name) ? 'damaged' : this.verdicts.get(name)?.verdict;
  }

  /** Checks a snapshot soon, unless a recent check has a result. */
  request(timeline: Timeline, snapshot: Snapshot): void {
    if (this.verdictOf(snapshot) === undefined) this.requests.set(snapshot.name, { timeline, snapshot });
    this.scope.wake();
  }

  /** Runs until the scope ends. */
  async run(): Promise<never> {
    const { clock, logger } = this.deps;
    for (;;) {
      await this.scope.until(() => this.latest !== undefined || this.requests.size > 0);
      const { latest } = this;
      this.latest = undefined;
      if (latest !== undefined && clock.nowMs() >= this.retryMs) await this.checkLatest(latest);
      for (const [name, { timeline, snapshot }] of [...this.requests]) {
        if (this.verdictOf(snapshot) === undefined) {
          await this.checkSnapshot(timeline, snapshot).catch((error: unknown) => {
            this.scope.signal.throwIfAborted();
            if (!hasCode(error, 'backup/not-found'))
              logger.warn('cannot check a snapshot for the retention', { error: messageOf(error) });
          });
        }
        this.requests.delete(name);
        this.deps.onResult();
      }
    }
  }

  private async checkLatest(period: Period): Promise<void> {
    const { clock, report } = this.deps;
    const snapshot = period.snapshots.at(-1) as Snapshot;
    const isRound = clock.nowMs() >= this.roundMs;
    if (!isRound && snapshot.name === this.checkedName) return;
    const chain = isRound ? period.segments.filter(({ last }) => last > snapshot.high) : [];
    try {
      const verdict = await this.checkSnapshot(period.timeline, snapshot);
      if (verdict === 'damaged' || !(await this.checkSegments(chain))) {
        this.deps.onDamage(snapshot);
        this.deps.onResult();
      } else if (verdict === 'unknown') this.deps.onDoubt(snapshot);
      else {
        this.deps.onIntact();
        report.checked();
      }
      report.succeeded('check');
    } catch (error) {
      this.scope.signal.throwIfAborted();
      // The next listing shows whether the snapshot is lost, or was only pruned.
      if (hasCode(error, 'backup/not-found')) return;
      report.failed('check', error);
      this.retryMs = clock.nowMs() + backoffMs(this.timing.listMs, ++this.failures, this.timing.checkMs);
      // A new snapshot does not help against a missing permission.
      if (this.failures === readFailuresMax && hasCode(error, 'backup/store')) this.deps.onDoubt(snapshot);
      return;
    }
    this.failures = 0;
    this.checkedName = snapshot.name;
    if (!isRound) return;
    const bytes = chain.reduce((sum, file) => sum + file.bytes, snapshot.bytes);
    const rounds = Math.max(1, bytes / roundBytesMax, (chain.length + 1) / roundFilesMax);
    this.roundMs = clock.nowMs() + rounds * this.timing.checkMs;
  }

  /** Checks a snapshot, and the segments that lead from its lowest possible revision to its highest. */
  private async checkSnapshot({ manifest, segments, stored }: Timeline, snapshot: Snapshot): Promise<Verdict> {
    const { name, low, high, isEncrypted } = snapshot;
    const isArchived = stored.snapshots.some((file) => file.name === name && file.isArchived);
    const { checksum } = manifest.snapshots.find((entry) => entry.name === name) ?? {};
    let verdict: Verdict = 'unknown';
    try {
      if (!isArchived && (checksum !== undefined || !isEncrypted)) {
        const isIntact =
          (await this.isIntact(name, () => this.readSnapshot(name, checksum))) &&
          (await this.checkSegments(segments.filter(({ after, last }) => low < high && last > low && after < high)));
        verdict = isIntact ? 'intact' : 'damaged';
      }
      return verdict;
    } finally {
      this.verdicts.set(name, { verdict, untilMs: this.deps.clock.nowMs() + this.timing.checkMs });
    }
  }

  private async checkSegments(files: readonly SegmentFile[]): Promise<boolean> {
    let areIntact = true;
    for (const file of files) {
      // Small segments are merged and removed during a long check. The next listing shows whether one is lost.
      const isIntact = await this.isIntact(file.name, () => loadSegment(this.deps.store, file)).catch(
        (error: unknown) => hasCode(error, 'backup/not-found') || Promise.reject(error),
      );
      areIntact &&= isIntact;
      await this.pauseAfter(file.bytes);
    }
    return areIntact;
  }

  /** A file counts as damaged only after a second read, because the network may have changed the first one. */
  private async isIntact(name: string, read: () => Promise<unknown>): Promise<boolean> {
    if (this.damaged.has(name)) return false;
    for (let isFirst = true; ; isFirst = false) {
      try {
        await read();
        return true;
      } catch (error) {
        if (!hasCode(error, 'backup/damaged')) throw error;
        if (isFirst) continue;
        this.damaged.add(name);
        this.deps.report.foundDamage(error);
        return false;
      }
    }
  }

  /** Without a checksum in the manifest, the digest at the end of a plain snapshot decides. */
  private async readSnapshot(name: string, checksum: number | undefined): Promise<void> {
    const chunks = checksum === undefined ? databaseOf(this.deps.encoding, this.read(name)) : this.read(name);
    let found = 0;
    let next = await chunks.next();
    for (; !next.done; next = await chunks.next()) found = crc32c(found, next.value);
    if (checksum === undefined ? next.value === undefined : found !== checksum)
      throw damaged(name, 'its checksum is wrong');
  }

  private async *read(name: string): AsyncGenerator<Uint8Array, undefined> {
    for await (const chunk of this.deps.store.read(name)) {
      yield chunk;
      await this.pauseAfter(chunk.length);
    }
  }

  private pauseAfter(bytes: number): Promise<void> {
    const pieces = Math.floor((this.unpausedBytes + bytes) / pieceBytes);
    this.unpausedBytes = (this.unpausedBytes + bytes) % pieceBytes;
    return this.scope.for(pieces * pieceMs);
  }
}
