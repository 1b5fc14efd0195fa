import {
  type Clock,
  type Counter,
  Deferred,
  type Disk,
  type DiskFile,
  type Gauge,
  isUnreadable,
  type Logger,
  type Metrics,
  messageOf,
} from '@quorate/base';
import type { ScrubStep } from '@quorate/bbolt';
import { incompleteLogGauge, listHealings, listSalvages, recoverAdvice } from '@quorate/recovery';
import { type Backend, type DataDirectoryLayout, type ScanEvent, scanWal, type Wal } from '@quorate/storage';
import type { MemberPart } from '../contracts/member-part.ts';

export interface ScrubberDeps {
  readonly clock: Clock;
  readonly disk: Disk;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly layout: DataDirectoryLayout;
  readonly backend: () => Backend;
  readonly wal: Pick<Wal, 'lastIndex' | 'sync' | 'segments'>;
  /** Appends an entry, and saves a snapshot after it. The member then needs nothing of the log before. */
  readonly leaveLogBehind: () => Promise<void>;
}

/** A pass reads 8 MiB in a second, unless it would then take more than half of its interval. */
const bytesPerMsMin = (8 * 1024 * 1024) / 1000;
/** A start has just read the files, but maybe only from the cache of the system. */
const firstPassDivisor = 24;

/** Ends a pass. */
class PassEnded extends Error {}

/**
 * Reads the database and the needed log from the device, so that damage is found while a good copy exists. The
 * database reports a page that cannot be mended to the `DamageMonitor`.
 */
export class Scrubber implements MemberPart {
  private readonly deps: ScrubberDeps;
  private readonly intervalMs: number;
  private readonly lastPass: Gauge;
  private readonly readBytes: Counter;
  private readonly findings: Record<'database' | 'log', Gauge>;
  /** The places of the known damage in the log. */
  private readonly knownGaps = new Set<string>();
  private readonly waiters = new Set<Deferred>();
  private running: Promise<void> | undefined;
  private isStopped = false;
  private bytesPerMs = bytesPerMsMin;

  /** @param intervalMs 0 means never */
  constructor(deps: ScrubberDeps, intervalMs: number) {
    const { metrics } = deps;
    this.deps = deps;
    this.intervalMs = intervalMs;
    this.lastPass = metrics.gauge(
      'quorate_scrub_last_pass_timestamp_seconds',
      'The time at which the scrubber has last read the whole database and the needed log; 0 before the first pass.',
    );
    this.readBytes = metrics.counter(
      'quorate_scrub_read_bytes_total',
      'The number of bytes that the scrubber has read.',
    );
    const findings = (place: string) =>
      metrics.gauge(
        'quorate_scrub_findings',
        'The number of damaged places that the last pass of the scrubber has found, without the pages that stay damaged.',
        { place },
      );
    this.findings = { database: findings('database'), log: findings('log') };
  }

  start(): void {
    this.running = this.run();
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    for (const waiter of this.waiters) waiter.reject(new PassEnded());
    await this.running;
  }

  private async run(): Promise<void> {
    const { clock, logger } = this.deps;
    await this.reportHealings().catch(() => undefined);
    for (let waitMs = this.intervalMs / firstPassDivisor; this.intervalMs > 0 && !this.isStopped;) {
      const startMs = clock.nowMs() + waitMs;
      try {
        await this.wait(waitMs);
        await this.pass();
      } catch (error) {
        if (!(error instanceof PassEnded || this.isStopped))
          logger.warn('the scrubber has not finished its pass', { error: messageOf(error) });
      }
      waitMs = Math.max(this.intervalMs / 2, startMs + this.intervalMs - clock.nowMs());
    }
  }

  private async reportHealings(): Promise<void> {
    const { disk, layout, metrics } = this.deps;
    // The series must also exist after a start that has found a complete log.
    incompleteLogGauge(metrics);
    const help =
      'The time at which this member has last healed damaged files that it still keeps; 0 without such files.';
    const gauge = metrics.gauge('quorate_healed_timestamp_seconds', help);
    gauge.set(((await listHealings(disk, layout)).at(-1) ?? 0) / 1000);
    metrics
      .gauge(
        'quorate_salvaged_timestamp_seconds',
        'The time at which this member has last salvaged its files by itself, or 0.',
      )
      .set(((await listSalvages(disk, layout)).at(-1) ?? 0) / 1000);
  }

  private async pass(): Promise<void> {
    const { clock, logger, backend } = this.deps;
    const startMs = clock.nowMs();
    this.bytesPerMs = Math.max(bytesPerMsMin, backend().sizeInUse() / (this.intervalMs / 2));
    const mended = await this.scrubDatabase();
    this.findings.database.set(mended);
    const pages = mended + (backend().protection?.damagedPages.length ?? 0);
    const gaps = await this.scrubLog();
    this.findings.log.set(gaps);
    this.lastPass.set(clock.wallMs() / 1000);
    const took = `${(clock.nowMs() - startMs).toFixed(1)}ms`;
    logger.info('scrubbed the files', { 'damaged-pages': pages, 'gaps-in-log': gaps, took });
  }

  /** A file that replaces the database meanwhile has just been read, so the pass simply goes on in it. */
  private async scrubDatabase(): Promise<number> {
    let count = 0;
    for (let id: number | undefined = 0; id !== undefined;) {
      const step: ScrubStep | undefined = await this.deps.backend().protection?.scrub(id, true);
      if (step === undefined) break;
      count += step.rewrittenIds.length;
      id = step.nextId;
      await this.pace(step.readBytes);
    }
    return count;
  }

  private async scrubLog(): Promise<number> {
    const { clock, logger, layout, wal, leaveLogBehind } = this.deps;
    const { lastIndex } = wal;
    await wal.sync();
    const gaps: { readonly place: string; readonly error: string }[] = [];
    const hasEnded = new PassEnded();
    let reachesEnd = lastIndex === 0;
    const visit = (event: ScanEvent) => {
      if (event.kind === 'gap') gaps.push({ place: JSON.stringify(event.error.data), error: event.error.message });
      const index = event.kind === 'entry' ? event.entry.index : event.kind === 'snapshot' ? event.snapshot.index : 0;
      reachesEnd ||= index >= lastIndex;
      // Later records may be in the middle of their write.
      if (reachesEnd) throw hasEnded;
    };
    const options = { fromIndex: wal.segments[0]?.index ?? 0 };
    await scanWal({ clock, logger, disk: this.slowDisk() }, layout.wal, visit, options).catch((error: unknown) => {
      if (error !== hasEnded) throw error;
    });
    if (!reachesEnd && gaps.length === 0) gaps.push({ place: `${lastIndex}`, error: `entry ${lastIndex} is lost` });
    const news = gaps.filter(({ place }) => !this.knownGaps.has(place));
    if (news.length === 0) return gaps.length;
    logger.warn('found damage in the log; saving a snapshot, so that a start does not need that part', {
      errors: news.map(({ error }) => error),
      advice: recoverAdvice.checkDisk,
    });
    this.findings.log.set(gaps.length);
    await this.untilStopped(leaveLogBehind());
    for (const { place } of news) this.knownGaps.add(place);
    return gaps.length;
  }

  /** Returns a disk whose files are read slowly from the device. */
  private slowDisk(): Disk {
    const { disk } = this.deps;
    const open = async (path: string): Promise<DiskFile> => {
      const file = await disk.open(path);
      const read = async (target: Uint8Array, position: number) => {
        const count = await (file.readUncached ?? file.read).call(file, target, position).catch((error: unknown) => {
          if (!isUnreadable(error)) throw error;
          // The scan finds a gap in these bytes.
          return Math.min(target.fill(0xff).length, file.size() - position);
        });
        await this.pace(count);
        return count;
      };
      return { path, read, size: () => file.size(), close: () => file.close() } as DiskFile;
    };
    return { open, exists: (path) => disk.exists(path), list: (path) => disk.list(path) } as Disk;
  }

  private pace(bytes: number): Promise<void> {
    this.readBytes.add(bytes);
    return this.wait(bytes / this.bytesPerMs);
  }

  private wait(delayMs: number): Promise<void> {
    const elapsed = new Deferred();
    const timer = this.deps.clock.setTimer(delayMs, () => elapsed.resolve());
    return this.untilStopped(elapsed.promise).finally(() => timer.cancel());
  }

  /** @throws PassEnded as soon as the scrubber stops */
  private untilStopped(promise: Promise<void>): Promise<void> {
    const ended = new Deferred();
    promise.then(
      () => ended.resolve(),
      (error: unknown) => ended.reject(error),
    );
    if (this.isStopped) ended.reject(new PassEnded());
    this.waiters.add(ended);
    return ended.promise.finally(() => this.waiters.delete(ended));
  }
}
