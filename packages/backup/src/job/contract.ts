import type { Clock, Logger, Random } from '@quorate/base';
import type { Client } from '@quorate/client';
import type { BackupStore } from '../backup-store.ts';
import type { Encoding } from '../coding.ts';
import type { JobStatus } from './job-status.ts';

export interface JobDeps {
  readonly client: Pick<Client, 'call' | 'stream'>;
  readonly store: BackupStore;
  readonly encoding: Encoding;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly status: JobStatus;
}

export interface JobOptions {
  /** Tells the files of this process from those of others. */
  readonly job: string;
  readonly startedMs: number;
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
  /** It looks for changes of users and roles this often. */
  usersMs: 5_000,
  /** It lists the target this often, for the retention and for missing files. */
  listMs: 60_000,
  /** It repeats a failed step after this time, and then ever more slowly. */
  retryMs: 200,
  /** It waits this long for changes that the cluster has. */
  stallMs: 15_000,
};

export type JobTiming = Readonly<typeof jobTiming>;

export const wallMsOf = (clock: Clock): number => Math.floor(clock.wallMs());
