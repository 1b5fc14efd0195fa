import type { Clock, Logger, Metrics, Random } from '@quorate/base';
import type { Client } from '@quorate/client';
import type { BackupStore } from '../backup-store.ts';
import type { Encoding } from '../coding.ts';
import type { WallClock } from './clocks.ts';
import type { JobReport } from './job-report.ts';

/**
 * Without `avoidEndpoint` the job cannot leave a member with a CORRUPT alarm. The other optional parts let it compare
 * the endpoints.
 */
export type JobClient = Pick<Client, 'call' | 'stream'> &
  Partial<Pick<Client, 'avoidEndpoint' | 'endpoints' | 'maintenance'>>;

export interface JobDeps {
  readonly client: JobClient;
  readonly store: BackupStore;
  readonly encoding: Encoding;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly metrics: Metrics;
}

/** What the parts of a job share. */
export interface JobContext extends JobDeps {
  readonly wall: WallClock;
  readonly report: JobReport;
  /** Returns the monotonic time of the last call of `flush` that still waits. */
  readonly flushMs: () => number | undefined;
}

export interface JobOptions {
  /** The job may write plain text after an encrypted timeline. */
  readonly allowsPlainText: boolean;
  /** The job waits for a target or a cluster that is away when it starts. */
  readonly waitsAtStart: boolean;
  readonly intervalMs: number;
  readonly snapshotIntervalMs: number;
  /** It is 0 for no hashes. */
  readonly hashIntervalMs: number;
  readonly retentionMs: number;
  readonly timing: JobTiming;
}

/** Tests shorten these times. */
export const jobTiming = {
  /** The job reads the revision of the cluster this often. */
  probeMs: 250,
  /** It writes a segment after this time without changes, which shows that there were none. */
  idleMs: 10_000,
  /** It merges small segments after this time. */
  mergeMs: 300_000,
  /** It looks for changes of users and roles, and for alarms, this often. */
  usersMs: 5_000,
  /** It also looks for these changes before it saves changes of keys, and waits this long for the result. */
  confirmMs: 250,
  /** It lists the target at least this often, for the retention and for missing files. */
  listMs: 30_000,
  /** It reads the files of the latest moment back this often, unless they are very large. */
  checkMs: 3_600_000,
  /** It repeats a failed step after this time, and then ever more slowly. */
  retryMs: 200,
  /** Behind a proxy, the job proves the history again when a probe takes this long. */
  proxySilenceMs: 500,
  /** It waits this long for changes that the cluster has. */
  stallMs: 15_000,
};

export type JobTiming = Readonly<typeof jobTiming>;
