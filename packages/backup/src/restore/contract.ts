import type { Clock, Disk, Logger, Random } from '@quorate/base';
import type { BackupStore } from '../backup-store.ts';
import type { Period } from '../catalog/periods.ts';
import type { Stretch } from '../catalog/stretches.ts';
import type { Snapshot } from '../catalog/timeline.ts';
import type { Decoding } from '../coding.ts';

export interface ReadDeps {
  readonly store: BackupStore;
  readonly decoding: Decoding;
  readonly logger: Logger;
  /** Formats the times in messages. */
  readonly showTime: (wallMs: number) => string;
  /** Receives the bytes that a step has read from the target. */
  readonly onProgress?: (step: 'snapshot' | 'changes', bytes: number, totalBytes: number) => void;
}

export interface RestoreDeps extends ReadDeps {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly random: Random;
}

/** Without a revision and a time it is the latest moment. */
export interface Moment {
  readonly revision?: number | undefined;
  readonly timeMs?: number | undefined;
  readonly timeline?: string | undefined;
  /** The name of the snapshot to begin with, without its folders. */
  readonly snapshot?: string | undefined;
  /** Is `latest`, `moment`, or the name of the snapshot whose users and roles to take, without its folders. */
  readonly usersFrom?: string | undefined;
}

/** What a restore reads. */
export interface Plan {
  readonly period: Period;
  readonly snapshot: Snapshot;
  readonly revision: number;
  /** The time of the moment, if the caller has asked for a time, and the stretch whose clock has shown it. */
  readonly time?: { readonly ms: number; readonly stretch: Stretch } | undefined;
  /** The users and roles come from this snapshot. The default is `snapshot`. */
  readonly usersFrom?: Snapshot;
}
