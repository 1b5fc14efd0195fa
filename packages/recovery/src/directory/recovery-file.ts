import { decodeMembers, type MemberInfo, membersJson } from '@quorate/api';
import { type Disk, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { memberIdText } from '@quorate/state-machine';
import { type DataDirectoryLayout, type Instance, type Replaced, writeFileDurably } from '@quorate/storage';
import { journalPath } from './file-names.ts';
import type { RestoreRecord } from './record-restore.ts';
import { RepairHistory } from './repair-history.ts';

/** The place that a cluster has given to a member without data. */
export interface Seat {
  readonly memberId: bigint;
  readonly members: readonly MemberInfo[];
  /** The member is a learner that becomes a voter when it has the data. */
  readonly promotes: boolean;
}

/** Tells the next start which cluster to join. Without a seat, the autopilot asks the leader for one. */
export interface Join {
  readonly clusterId: bigint;
  /** It is undefined if the cluster has no instance id. */
  readonly instance?: Instance | undefined;
  readonly peerUrls: readonly string[];
  readonly seat?: Seat | undefined;
}

/** What a new cluster records about the clusters before it. */
export interface Beginning extends Omit<RestoreRecord, 'revision'> {
  readonly replaced?: Replaced | undefined;
}

/** What a recovery does to the directory. A `source` has the paths from before the own files were set aside. */
export type Work =
  | { readonly kind: 'rejoin'; readonly join: Join }
  | {
      readonly kind: 'continue';
      /** Without it, the files stay where they are. */
      readonly source?: DataDirectoryLayout | undefined;
      /** The member builds a new database from the log. */
      readonly rebuilds: boolean;
      /** The member becomes the only one of its cluster. */
      readonly forces: boolean;
      /** The member has moved to these URLs. */
      readonly peerUrls?: readonly string[];
      /** Writes may be lost, so the forced member continues at this revision. */
      readonly revision?: number;
      readonly beginning?: Beginning;
    }
  /** A new cluster begins with the database of a directory, or with a saved snapshot. */
  | {
      readonly kind: 'restore';
      readonly source: DataDirectoryLayout;
      readonly revisionBump: number;
      readonly beginning?: Beginning;
      /** The source is the result of a salvage, with a report. */
      readonly isSalvage?: boolean;
    };

export type RestoreWork = Extract<Work, { kind: 'restore' }>;

/** The autopilot sets the files aside, so that the leader can send new ones. `join` was in the journal before. */
export interface ReplaceWork {
  readonly kind: 'replace';
  readonly join?: Join | undefined;
}

/** A repair that has begun to change the directory. */
export interface Progress<Kind = Work> {
  readonly work: Kind;
  /** The value of `--keep`. */
  readonly keep?: string | undefined;
  /** What the plan has said it loses. */
  readonly losses?: readonly string[];
  /** It is in the names of the files that are set aside. */
  readonly timeMs: number;
  readonly isSetAside: boolean;
}

/** `unreadable` stands for a recovery of which nothing is known. */
export type RecoveryRecord =
  | ({ readonly kind: 'working' } & Progress<Work | ReplaceWork>)
  | ({ readonly kind: 'joining' } & Join)
  | { readonly kind: 'unreadable' };

const idKeys = ['clusterId', 'memberId'];

/**
 * Stores the journal of all repairs that move directories: one line of JSON, with hexadecimal ids. etcd's member
 * list and the beginning are JSON within a text.
 */
export class RecoveryFile {
  private readonly disk: Disk;
  private readonly layout: DataDirectoryLayout;
  private readonly path: string;

  constructor(disk: Disk, layout: DataDirectoryLayout) {
    this.disk = disk;
    this.layout = layout;
    this.path = journalPath(layout);
  }

  async load(): Promise<RecoveryRecord | undefined> {
    const record = await this.read();
    if (record !== undefined && record.kind !== 'joining') return record;
    // In released builds, the autopilot has its journal in its history.
    const { isMoving, timesMs } = await new RepairHistory({ disk: this.disk }, this.layout).load();
    if (isMoving !== true) return record;
    return { kind: 'working', work: { kind: 'replace', join: record }, timeMs: timesMs.at(-1) ?? 0, isSetAside: false };
  }

  private async read(): Promise<RecoveryRecord | undefined> {
    if (!(await this.disk.exists(this.path))) return undefined;
    const text = utf8FromBytes(await this.disk.readFile(this.path));
    try {
      const record = JSON.parse(text, (key, value) => {
        if (key === 'members') return decodeMembers(utf8ToBytes(value));
        if (key === 'beginning') return JSON.parse(value);
        return idKeys.includes(key) ? BigInt(`0x${value}`) : value;
      });
      const isJoining = record.kind === 'joining' && Array.isArray(record.peerUrls);
      const isWorking =
        record.kind === 'working' && ['rejoin', 'continue', 'restore', 'replace'].includes(record.work.kind);
      return isJoining || isWorking ? record : { kind: 'unreadable' };
    } catch {
      return { kind: 'unreadable' };
    }
  }

  save(record: RecoveryRecord): Promise<void> {
    const text = JSON.stringify(record, (key, value) => {
      if (key === 'members') return membersJson(value);
      if (key === 'beginning') return JSON.stringify(value);
      return idKeys.includes(key) ? memberIdText(value) : value;
    });
    return writeFileDurably(this.disk, this.path, utf8ToBytes(`${text}\n`));
  }

  async remove(): Promise<void> {
    await this.disk.removeAll(this.path);
    await this.disk.syncDirectory(this.layout.member);
  }
}
