/// <reference lib="esnext.disposable" preserve="true" />
import {
  type Clock,
  isRecord,
  type Logger,
  type OptionRules,
  optionRules,
  readOptions,
  silentLogger,
} from '@quorate/base';
import { emitWarning, NodeClock, NodeRandom } from '@quorate/base/node';
import type { Client } from '@quorate/client';
import { exportDroppedLines, MetricsRegistry } from '@quorate/telemetry';
import type { BackupStore } from '../backup-store.ts';
import { BackupJob } from '../job/backup-job.ts';
import { type JobTiming, jobTiming } from '../job/contract.ts';
import type { BackupStatus } from '../job/health.ts';
import { createEncoding } from './coding.ts';
import { openStore } from './stores/open-store.ts';

/** The options of {@link startBackup}. */
export interface BackupOptions {
  /**
   * A client of the cluster. If authentication is enabled, the client must use the user `root`. The client stays open
   * when the backup stops.
   */
  readonly client: Pick<Client, 'call' | 'stream'> & Partial<Pick<Client, 'avoidEndpoint'>>;
  /** A directory, or `s3://bucket/prefix`. */
  readonly to: string;
  /** Public keys in the format of the encryption tool age. If the list is not empty, the job encrypts the backup. */
  readonly recipients?: readonly string[] | undefined;
  /** Allows an unencrypted backup even if the last backup in `to` is encrypted. */
  readonly unencrypted?: boolean | undefined;
  /** The job saves the changes this often. The default is 500 ms. */
  readonly intervalMs?: number | undefined;
  /** The longest time between two snapshots. The default is 6 hours. */
  readonly snapshotIntervalMs?: number | undefined;
  /**
   * The shortest time between two hashes that the job saves for `quorate backup verify`. With 0, the job saves no
   * hashes. The default is 1 minute.
   */
  readonly hashIntervalMs?: number | undefined;
  /** How far back a restore can go. Only time in which a backup job runs counts. The default is 7 days. */
  readonly retentionMs?: number;
  /** The environment variables that configure S3. The default is `process.env`. */
  readonly env?: Readonly<Record<string, string | undefined>> | undefined;
  /** By default warnings go to `process.emitWarning`, and nothing else is logged. */
  readonly logger?: Logger | undefined;
}

/** A running backup. */
export interface Backup extends AsyncDisposable {
  readonly status: BackupStatus;
  /** Returns the metrics in the text format of Prometheus. */
  metrics(): string;
  /** Resolves when all changes before the call can be restored, including changes of users and roles. */
  flush(options?: { readonly timeoutMs?: number }): Promise<void>;
  /**
   * Saves the last changes and stops the job. This takes at most 10 seconds, or 25 seconds if the changes need a
   * snapshot. Call this method before the client is closed.
   * @returns false if some changes may not have been saved
   */
  stop(): Promise<boolean>;
}

const stopMs = 5_000;
const defaults = {
  intervalMs: 500,
  snapshotIntervalMs: 6 * 3_600_000,
  hashIntervalMs: 60_000,
  retentionMs: 7 * 86_400_000,
};

const { boolean, methods, nonEmptyText, notNegative, omittable, optional, positive, texts, where } = optionRules;
const rules: OptionRules<BackupOptions> = {
  client: methods('call', 'stream'),
  to: nonEmptyText,
  recipients: optional(texts),
  unencrypted: optional(boolean),
  intervalMs: optional(positive),
  snapshotIntervalMs: optional(positive),
  hashIntervalMs: optional(notNegative),
  // The default would delete the backups that a longer retention has kept.
  retentionMs: omittable(positive),
  env: optional(where('an object', isRecord)),
  logger: optional(optionRules.logger),
};
const flushRules: OptionRules<NonNullable<Parameters<Backup['flush']>[0]>> = { timeoutMs: optional(notNegative) };
const optionError = (message: string): TypeError => new TypeError(message);

const warningLogger: Logger = {
  ...silentLogger,
  warn: (message, fields) => emitWarning(`backup: ${message} ${JSON.stringify(fields ?? {})}`),
};

/**
 * Saves a cluster continuously, as `quorate backup run` does. Resolves when the job has reached the cluster and the
 * target, which is the location in `to`. To wait for the first snapshot too, call `flush`.
 *
 * ```ts
 * await using backup = await startBackup({ client: member.client(), to: 'backup' });
 * ```
 *
 * @throws Error if the options are wrong, or the target or the cluster cannot be used
 */
export async function startBackup(options: BackupOptions): Promise<Backup> {
  const { backup, job } = await openBackup(options, { waitsAtStart: false });
  await job.started;
  return backup;
}

/** Tests give the optional parts. */
interface Setup {
  readonly waitsAtStart: boolean;
  readonly timing?: JobTiming;
  readonly store?: BackupStore;
  readonly clock?: Clock;
}

/** Starts a job, and also returns the parts that the command needs. */
export async function openBackup(options: BackupOptions, setup: Setup) {
  const { waitsAtStart, timing = jobTiming, store, clock = new NodeClock() } = setup;
  const durations = checkOptions(options);
  const { client, to, recipients = [], env = process.env, logger = warningLogger } = options;
  const [random, metrics] = [new NodeRandom(), new MetricsRegistry()];
  const encoding = await createEncoding(recipients);
  const job = new BackupJob(
    { client, clock, random, logger, metrics, encoding, store: store ?? (await openStore(to, { env, logger })) },
    { ...durations, timing, waitsAtStart, allowsPlainText: options.unencrypted === true },
  );
  metrics.onScrape(() => job.refreshMetrics());
  exportDroppedLines(metrics, 'main', logger);
  let stopped: Promise<string | undefined> | undefined;
  /** @returns why changes may not be saved */
  const stop = () => {
    stopped ??= job.stop(stopMs);
    return stopped;
  };
  const backup: Backup = {
    get status() {
      return job.status;
    },
    metrics: () => metrics.expose(),
    async flush(limits = {}) {
      readOptions(limits, flushRules, optionError);
      await job.flush(limits.timeoutMs);
    },
    stop: async () => (await stop()) === undefined,
    async [Symbol.asyncDispose]() {
      if (!(await backup.stop())) logger.warn('the last changes may not be saved');
    },
  };
  return { backup, job, stop };
}

function checkOptions(options: BackupOptions): typeof defaults {
  readOptions(options, rules, optionError);
  const { recipients, unencrypted } = options;
  if (unencrypted && recipients?.length) throw optionError('give recipients or unencrypted, not both');
  if (!unencrypted && recipients === undefined && 'recipients' in options)
    throw optionError(
      'recipients is undefined; for a backup without encryption, leave it out or set unencrypted: true',
    );
  const durations = { ...defaults };
  for (const name of Object.keys(defaults) as (keyof typeof defaults)[])
    durations[name] = options[name] ?? defaults[name];
  return durations;
}
