import assert from 'node:assert/strict';
import { type Clock, type Logger, SeededRandom, silentLogger } from '@quorate/base';
import { sha256 } from '@quorate/base/node';
import { ManualClock } from '@quorate/base/testing';
import { MetricsRegistry } from '@quorate/telemetry';
import type { BackupStore } from '../backup-store.ts';
import { loadCatalog } from '../catalog/load-catalog.ts';
import { Succession } from '../catalog/succession.ts';
import type { Timeline } from '../catalog/timeline.ts';
import type { Transform } from '../coding.ts';
import { BackupJob } from '../job/backup-job.ts';
import { type JobOptions, type JobTiming, jobTiming } from '../job/contract.ts';
import type { RestoreDeps } from '../restore/contract.ts';
import { BackupSetup } from './backup-setup.ts';
import { FakeCluster } from './fake-cluster.ts';

/** The wall clock shows this time when a setup begins. */
export const epochMs = 1_000_000_000_000;

interface JobSettings extends Partial<Omit<JobOptions, 'timing'>> {
  readonly timing?: Partial<JobTiming>;
  readonly cluster?: FakeCluster;
  readonly store?: Partial<BackupStore>;
  /** Identifies the public keys. The files stay plain text. */
  readonly keys?: string;
}

const unchanged: Transform = async function* (chunks) {
  yield* chunks;
};

/** Runs jobs for a fake cluster on a simulated clock, with the timing of the product. */
export class SimulatedSetup extends BackupSetup {
  readonly time = new ManualClock({ turns: 'automatic' });
  readonly cluster = new FakeCluster(this.time);
  /** The messages of the jobs, each followed by its fields as JSON. */
  readonly lines: string[] = [];
  wallErrorMs = 0;
  private readonly random = new SeededRandom(1);
  private readonly metrics = new MetricsRegistry();

  get wallMs(): number {
    return epochMs + this.time.wallMs() + this.wallErrorMs;
  }

  override async deps(): Promise<RestoreDeps> {
    const decoding = { sha256, decompress: async (block: Uint8Array) => block, decrypt: () => unchanged };
    return { ...(await super.deps()), decoding };
  }

  launch({ timing, cluster = this.cluster, store, keys = '', ...options }: JobSettings = {}): BackupJob {
    const { time, random, metrics } = this;
    const clock: Clock = {
      nowMs: () => time.nowMs(),
      wallMs: () => this.wallMs,
      setTimer: (delayMs, callback) => time.setTimer(delayMs, callback),
      defer: (callback) => time.defer(callback),
    };
    const log: Logger['info'] = (message, fields) => this.lines.push(`${message} ${JSON.stringify(fields ?? {})}`);
    const logger = { ...silentLogger, info: log, warn: log, error: log };
    const encoding = { sha256, keys, compress: async (block: Uint8Array) => block.slice(), encrypt: unchanged };
    const durations = { intervalMs: 500, snapshotIntervalMs: 1e7, hashIntervalMs: 60_000, retentionMs: 1e8 };
    return new BackupJob(
      { client: cluster.client, store: { ...this.openStore(), ...store }, encoding, clock, random, logger, metrics },
      { ...durations, waitsAtStart: true, allowsPlainText: false, ...options, timing: { ...jobTiming, ...timing } },
    );
  }

  /** Starts a job, and waits until it has saved the cluster. */
  async run(settings?: JobSettings): Promise<BackupJob> {
    const job = this.launch(settings);
    await this.finish(job.flush());
    return job;
  }

  pass(durationMs: number): Promise<void> {
    return this.time.advanceAsync(durationMs);
  }

  /** Makes a revision of each change, and lets a second pass after each. */
  async write(...changes: string[]): Promise<void> {
    for (const change of changes) {
      this.cluster.write(change);
      await this.pass(1000);
    }
  }

  /** Lets time pass until a promise has settled. */
  async finish<Result>(promise: Promise<Result>): Promise<Result> {
    let isOver = false;
    const end = () => {
      isOver = true;
    };
    promise.then(end, end);
    const limitMs = this.time.nowMs() + 30_000;
    await this.pass(0);
    while (!isOver && this.time.nowMs() < limitMs) await this.pass(50);
    assert.ok(isOver, `the job does not finish:\n${this.lines.join('\n')}`);
    return promise;
  }

  /** @returns why some changes may not be saved */
  stop(job: BackupJob): Promise<string | undefined> {
    return this.finish(job.stop(2000));
  }

  /** Returns the first group of the pattern for each line that matches. */
  logged(pattern: RegExp): string[] {
    return this.lines.flatMap((line) => pattern.exec(line)?.slice(0, 2).at(-1) ?? []);
  }

  get snapshotReasons(): string[] {
    return this.logged(/^saved a snapshot.*"reason":"(.*)"/);
  }

  get endReasons(): string[] {
    return this.logged(/^the timeline ends.*"reason":"([^"]*)"/);
  }

  /** Returns each timeline after its predecessors. */
  async timelines(): Promise<readonly Timeline[]> {
    return new Succession(await loadCatalog(this.openStore())).timelines;
  }

  metric(name: string): number {
    const line = this.metrics
      .expose()
      .split('\n')
      .find((one) => one.startsWith(`quorate_backup_${name} `));
    return Number(line?.split(' ')[1]);
  }
}
