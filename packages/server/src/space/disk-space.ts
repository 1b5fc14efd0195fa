import {
  backoffMs,
  type Clock,
  CodedError,
  type Counter,
  type Disk,
  delay,
  type Gauge,
  type Logger,
  lacksSpace,
  type Metrics,
  messageOf,
  RateLimitedLogger,
  type Timer,
  type VolumeSpace,
} from '@quorate/base';
import { isOptionalFile, logReservePath, reservePath } from '@quorate/recovery';
import { layoutOf, type Wal } from '@quorate/storage';
import type { MemberConfig } from '../config/config.ts';
import { findNoSpace } from './find-no-space.ts';
import { Reserve, reserveBytesFor } from './reserve.ts';
import { WaitingDisk } from './waiting-disk.ts';

export interface DiskSpaceDeps {
  readonly clock: Clock;
  readonly disk: Disk;
  readonly logger: Logger;
  readonly metrics: Metrics;
  /** Throws if the start has been cancelled. */
  readonly checkWanted?: () => void;
}

/** The files of a running member. */
export interface MemberFiles {
  databaseBytes(): number;
  /** Takes the blocks for the next bytes of the log, in the background. */
  readonly allocateLog: Wal['allocate'];
}

export type DiskSpaceOptions = Pick<MemberConfig, 'dataDir' | 'walDir' | 'unsafeNoFsync'>;

const mebibyte = 1024 * 1024;
const checkMs = 10_000;
const checkWhileFullMs = 250;
const repeatMs = { first: 20, max: 500 };
/** A quota of the user does not show in the free space, so only a failed attempt finds it. */
const refillMs = { first: 1_000, max: 30_000 };
/**
 * After a snapshot has not fitted, the member tries again when the free space has grown, or after `retryMs`. It refuses
 * other attempts after `pauseMs`, because the leader repeats them at once. Without any attempt, it has caught up.
 */
const snapshotWait = { growthBytes: mebibyte, pauseMs: 1_000, retryMs: 30_000, forgetMs: 60_000 };
/** A member that lives shorter, as in a test, writes no reserve, unless the volume has less than this free space. */
const lateReserve = { afterMs: 60_000, availableBytesMin: 1024 * mebibyte };
/** The log keeps this share of the reserve's size ahead of its end. No other program can take that space. */
const logShare = 1 / 2;
/** On a disk with much free space, the log gets only this much at the start, so that a short life costs little. */
const firstLogBytes = 2 * mebibyte;
/** The space is low without room for a copy of the database and this much log, but not above this share. */
const low = { logBytes: 256 * mebibyte, volumeShareMax: 1 / 4 };

/** The data directory, or a log directory that may be on another volume. */
interface Volume {
  readonly directory: string;
  readonly reserve: Reserve;
  readonly gauges: Readonly<Record<'available' | 'wanted' | 'reserve' | 'inodes', Gauge>>;
  isLow: boolean;
}

/**
 * Watches the free space of a member, and keeps the member running without any (docs/disks.md#a-full-disk). The disk is
 * full from the first change that finds no space, until all such changes have succeeded and the reserve is complete.
 */
export class DiskSpace {
  /** All files of the member use this disk. */
  readonly disk: WaitingDisk;
  isFull = false;
  /** A stop has ended a wait for space. All later failures are its consequences. */
  hasGivenUp = false;
  private readonly deps: DiskSpaceDeps;
  private readonly keepsReserve: boolean;
  private readonly volumes: readonly Volume[];
  private readonly warnings: RateLimitedLogger;
  private readonly fullGauge: Gauge;
  private readonly failures: Counter;
  private state:
    | { readonly kind: 'opening' | 'stopped' }
    | { readonly kind: 'running'; readonly sinceMs: number; readonly files: MemberFiles } = {
    kind: 'opening',
  };
  private waitingChanges = 0;
  private checkedMs = 0;
  private hasAllocatedLog = false;
  /** A snapshot from the leader has not fitted into this free space. */
  private shortage: { readonly availableBytes: number; readonly sinceMs: number } | undefined;
  private refill = { failures: 0, atMs: 0 };
  /** It is undefined during a check. */
  private timer: Timer | undefined;

  constructor(deps: DiskSpaceDeps, options: DiskSpaceOptions) {
    const { clock, logger, metrics } = deps;
    this.deps = deps;
    this.keepsReserve = !options.unsafeNoFsync;
    this.disk = new WaitingDisk(deps.disk, (path, error, repeat) => this.waitForSpace(path, error, repeat));
    this.warnings = new RateLimitedLogger(clock, logger);
    this.fullGauge = metrics.gauge('quorate_disk_full', 'Whether the disk of the member is full.');
    this.failures = metrics.counter(
      'quorate_disk_no_space_total',
      'The attempts to change a file that have found no space.',
    );
    const layout = layoutOf(options.dataDir, options.walDir);
    this.volumes = [
      this.makeVolume('data', layout.member, reservePath(layout)),
      ...(options.walDir ? [this.makeVolume('log', layout.wal, logReservePath(layout))] : []),
    ];
  }

  private makeVolume(label: string, directory: string, path: string): Volume {
    const gauge = (name: string, help: string) => this.deps.metrics.gauge(name, help, { directory: label });
    const gauges = {
      available: gauge('quorate_disk_available_bytes', 'The free space on the volume of the directory.'),
      wanted: gauge('quorate_disk_wanted_bytes', 'The free space below which the member warns; 0 if it is unknown.'),
      inodes: gauge('quorate_disk_lacks_inodes', 'Whether the volume has no room for another file.'),
      reserve: gauge('quorate_disk_reserve_bytes', 'The size of the file that the member gives up on a full disk.'),
    };
    return { directory, gauges, reserve: new Reserve(this.disk, path), isLow: false };
  }

  /** Begins the regular checks. */
  start(files: MemberFiles): void {
    if (this.state.kind !== 'opening') return;
    this.state = { kind: 'running', sinceMs: this.deps.clock.nowMs(), files };
    void this.check();
  }

  /** Checks the space now, unless the last check is recent. The result comes later. */
  refresh(): void {
    if (this.timer !== undefined && this.deps.clock.nowMs() - this.checkedMs >= checkWhileFullMs) this.scheduleCheck(0);
  }

  /** From now on, a change fails if the reserve does not give it enough space. */
  async stop(): Promise<void> {
    this.state = { kind: 'stopped' };
    this.timer?.cancel();
    for (const { reserve } of this.volumes) await reserve.interrupt();
  }

  /** Runs the download of a snapshot. The disk is full while the member cannot catch up for lack of space. */
  async receiveSnapshot(save: () => Promise<unknown>): Promise<void> {
    const { clock } = this.deps;
    const { directory } = this.volumes[0] as Volume;
    const mustWait = () => this.shortage !== undefined && clock.nowMs() - this.shortage.sinceMs < snapshotWait.retryMs;
    if (mustWait()) await delay(clock, snapshotWait.pauseMs);
    if (mustWait()) throw new CodedError('disk/no-space', 'the disk is full');
    this.shortage &&= { ...this.shortage, sinceMs: clock.nowMs() };
    const measure = async () => (await this.disk.space(directory))?.availableBytes ?? 0;
    const bytesBefore = await measure();
    try {
      await save();
      this.shortage = undefined;
    } catch (error) {
      if (findNoSpace(error) === undefined) throw error;
      // Space may have been freed since the failure.
      const availableBytes = Math.min(bytesBefore, await measure());
      this.shortage = { availableBytes, sinceMs: clock.nowMs() };
      this.becomeFull({ path: directory, error: messageOf(error) });
      throw error;
    }
  }

  private async checkShortage(): Promise<void> {
    const { shortage } = this;
    if (shortage === undefined) return;
    const space = await this.disk.space((this.volumes[0] as Volume).directory);
    const hasGrown = (space?.availableBytes ?? Infinity) >= shortage.availableBytes + snapshotWait.growthBytes;
    const isOld = this.deps.clock.nowMs() - shortage.sinceMs >= snapshotWait.forgetMs;
    if (this.shortage === shortage && (hasGrown || isOld)) this.shortage = undefined;
  }

  private async waitForSpace<Result>(path: string, error: unknown, repeat: () => Promise<Result>): Promise<Result> {
    const { clock } = this.deps;
    this.failures.add(1);
    // Waiting for such a file would keep its space from the log.
    if (isOptionalFile(path)) {
      this.warnings.warn('', 'the disk is too full for a temporary file', { path, error: messageOf(error) });
      throw error;
    }
    this.waitingChanges++;
    this.becomeFull({ path, error: messageOf(error) });
    try {
      for (const volume of this.volumes) {
        const { directory, reserve } = volume;
        await reserve.release().catch((failure: unknown) => this.warn(reserve.path, failure));
        this.reportInodes(volume, await this.disk.space(directory));
      }
      for (let failures = 1; ; failures++) {
        try {
          return await repeat();
        } catch (failure) {
          if (!lacksSpace(failure)) throw failure;
          this.failures.add(1);
          this.giveUpIfStopped(failure);
        }
        await delay(clock, backoffMs(repeatMs.first, failures, repeatMs.max));
      }
    } finally {
      this.waitingChanges--;
    }
  }

  private giveUpIfStopped(failure: unknown): void {
    try {
      if (this.state.kind === 'stopped') throw failure;
      if (this.state.kind === 'opening') this.deps.checkWanted?.();
    } catch (error) {
      this.hasGivenUp = true;
      throw error;
    }
  }

  private becomeFull(fields: { readonly path: string; readonly error?: string }): void {
    if (this.isFull) return;
    this.isFull = true;
    this.fullGauge.set(1);
    const hint =
      'free space or inodes, or enlarge the volume; the member continues by itself at the latest when 36 MiB are free';
    this.deps.logger.error('the disk is full', { ...fields, hint });
    if (this.timer !== undefined) this.scheduleCheck();
  }

  private scheduleCheck(afterMs = this.isFull ? checkWhileFullMs : undefined): void {
    this.timer?.cancel();
    if (this.state.kind !== 'running') return;
    const run = () => void this.check();
    const { clock } = this.deps;
    this.timer = afterMs === undefined ? clock.setTimer(checkMs, run, 'approximate') : clock.setTimer(afterMs, run);
  }

  private async check(): Promise<void> {
    this.timer = undefined;
    this.checkedMs = this.deps.clock.nowMs();
    const wasFull = this.isFull && this.waitingChanges === 0;
    let hasRoom = true;
    for (const volume of this.volumes) {
      try {
        if (!(await this.checkVolume(volume))) hasRoom = false;
      } catch (error) {
        // Only a lack of space may keep the member from serving.
        if (findNoSpace(error) !== undefined) hasRoom = false;
        else if (this.state.kind === 'running') this.warn(volume.directory, error);
      }
      volume.gauges.reserve.set(volume.reserve.bytes ?? 0);
    }
    await this.checkShortage();
    hasRoom &&= this.waitingChanges === 0 && this.shortage === undefined;
    if (wasFull && hasRoom && this.state.kind === 'running') {
      this.isFull = false;
      this.fullGauge.set(0);
      this.deps.logger.info('the disk has room again');
    }
    this.scheduleCheck();
  }

  /** @returns false if the volume has no room for its reserve */
  private async checkVolume(volume: Volume): Promise<boolean> {
    const { clock } = this.deps;
    const { directory, reserve } = volume;
    const space = await this.disk.space(directory);
    if (space === undefined) return true;
    await reserve.load();
    const { state } = this;
    if (state.kind !== 'running') return false;
    this.report(volume, space, state.files.databaseBytes());
    const bytes = this.keepsReserve ? reserveBytesFor(space.totalBytes) : 0;
    const isYoung = clock.nowMs() - state.sinceMs < lateReserve.afterMs;
    const isScarce = space.availableBytes < lateReserve.availableBytesMin;
    const mayWait = isYoung && !this.isFull && !isScarce;
    if (volume === this.volumes.at(-1) && bytes > 0 && !this.isFull && space.availableBytes >= 2 * bytes)
      this.allocateLog(state.files, bytes * logShare, isScarce);
    const missingBytes = bytes - (reserve.bytes ?? 0);
    if (missingBytes <= 0) return true;
    // The member resumes with some free space besides the reserve, so that the state does not alternate.
    if (space.availableBytes < missingBytes + bytes / 8) {
      if (reserve.bytes === 0) this.becomeFull({ path: directory });
      return false;
    }
    if (mayWait) return true;
    if (this.waitingChanges > 0 || clock.nowMs() < this.refill.atMs) return false;
    try {
      const isComplete = await reserve.fill(bytes);
      if (isComplete) this.refill = { failures: 0, atMs: 0 };
      return isComplete;
    } catch (error) {
      const failures = this.refill.failures + 1;
      this.refill = { failures, atMs: clock.nowMs() + backoffMs(refillMs.first, failures, refillMs.max) };
      throw error;
    }
  }

  private allocateLog(files: MemberFiles, bytes: number, isScarce: boolean): void {
    // Each allocation follows a check of the free space, because zeros that do not fit would cost the reserve.
    const onLow = () => (this.timer === undefined ? undefined : this.scheduleCheck(0));
    const isSmall = !this.hasAllocatedLog && !isScarce;
    files.allocateLog({ bytes: isSmall ? firstLogBytes : bytes, isUrgent: isSmall || isScarce, onLow });
    this.hasAllocatedLog = true;
  }

  private reportInodes({ directory, gauges }: Volume, space: VolumeSpace | undefined): void {
    gauges.inodes.set(space?.lacksInodes === true ? 1 : 0);
    const fields = { path: directory, advice: 'Delete small files of other programs.' };
    if (space?.lacksInodes === true) this.warnings.warn(directory, 'the volume has no free inodes', fields);
  }

  private report(volume: Volume, space: VolumeSpace, databaseBytes: number): void {
    const { totalBytes, availableBytes } = space;
    this.reportInodes(volume, space);
    const wantedBytes = Math.floor(Math.min(databaseBytes + low.logBytes, totalBytes * low.volumeShareMax));
    volume.gauges.available.set(availableBytes);
    volume.gauges.wanted.set(wantedBytes);
    const isLow = availableBytes < wantedBytes;
    const fields = { path: volume.directory, 'available-bytes': availableBytes, 'wanted-bytes': wantedBytes };
    if (isLow && !volume.isLow)
      this.deps.logger.warn('the disk is nearly full', { ...fields, advice: 'Free some space.' });
    volume.isLow = isLow;
  }

  private warn(path: string, error: unknown): void {
    this.warnings.warn(path, 'failed to keep the reserve of disk space', { path, error: messageOf(error) });
  }
}
