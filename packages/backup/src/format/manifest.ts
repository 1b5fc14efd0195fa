/*
 * A manifest is one line of JSON. Its checksum is the CRC-32C of the JSON text of `content`.
 *
 *     {"version":1,"checksum":NUMBER,"content":{…}}
 */
import type { Descent } from '@quorate/api';
import { CodedError, crc32c, latin1FromBytes, latin1ToBytes } from '@quorate/base';
import { damaged } from '../errors.ts';
import { latestSpanFirst, type UsersSpan } from './users.ts';

const version = 1;

/** A timeline that had ended when a job of this timeline saw it. The entry is void as soon as that timeline grows. */
export interface Predecessor {
  readonly timeline: string;
  /** These two are the end of the predecessor. */
  readonly runMs: number;
  readonly revision: number;
  /** The run time of this timeline at which the first successor began; negative if that was an earlier timeline. */
  readonly sinceRunMs: number;
  /** The part of the pauses between later timelines that the retention believes. */
  readonly pausedMs: number;
  /** A later timeline of the same history. Without one, the predecessor has the last state of its history. */
  readonly continuedBy?: string | undefined;
}

/** The order of snapshots. Those of an idle cluster have one revision, but may have other users. */
export interface SnapshotPlace {
  readonly high: number;
  readonly runMs: number;
}

export interface SnapshotEntry extends SnapshotPlace {
  readonly name: string;
  readonly bytes: number;
  /** One of these members has sent it. The list is empty if they are unknown. */
  readonly members: readonly string[];
  /** The id of the span whose users the snapshot has. */
  readonly span?: string | undefined;
  /** The CRC-32C of the stored bytes, which a job can check without the secret key. Earlier releases wrote none. */
  readonly checksum?: number | undefined;
}

/** Holds what the file names of a timeline cannot. Jobs only add to it, so manifests merge in any order. */
export interface Manifest {
  /** The instance id of a cluster of Quorate. */
  readonly instance?: string | undefined;
  /** The descent in the timeline's snapshots. The manifests of earlier releases lack it. */
  readonly descent?: Descent | undefined;
  readonly isEncrypted: boolean;
  readonly predecessors: readonly Predecessor[];
  readonly snapshots: readonly SnapshotEntry[];
  /** The retention has removed the snapshots before this place. */
  readonly keptFrom: SnapshotPlace;
  /** These members had a CORRUPT alarm at these run times. The id 0 stands for any member. */
  readonly corrupt: readonly { readonly member: string; readonly runMs: number }[];
  /** These jobs have saved another history after these revisions. */
  readonly diverged: readonly { readonly job: string; readonly after: number }[];
  /** The manifests of earlier releases have no spans. */
  readonly users: readonly UsersSpan[];
  /** A job has read these files back, and has found them damaged. The field is missing if there are none. */
  readonly damaged?: readonly string[] | undefined;
}

export const emptyManifest: Manifest = {
  isEncrypted: false,
  predecessors: [],
  snapshots: [],
  keptFrom: { high: 0, runMs: 0 },
  corrupt: [],
  diverged: [],
  users: [],
};

/** Two snapshots that no manifest has yet both have the run time Infinity. */
export const comparePlaces = (a: SnapshotPlace, b: SnapshotPlace): number => a.high - b.high || a.runMs - b.runMs || 0;

/** Returns one entry for each key, the first in the given order, sorted by the keys. */
function union<Entry>(
  entries: Entry[],
  keyOf: (entry: Entry) => string,
  order: (a: Entry, b: Entry) => number,
): Entry[] {
  const byKey = new Map<string, Entry>();
  for (const entry of entries.sort(order)) if (!byKey.has(keyOf(entry))) byKey.set(keyOf(entry), entry);
  return [...byKey.keys()].sort().map((key) => byKey.get(key) as Entry);
}

export function mergeManifests(a: Manifest, change: Partial<Manifest>): Manifest {
  const b = { ...emptyManifest, ...change };
  const descent = a.descent ?? b.descent;
  const damaged = [...new Set([...(a.damaged ?? []), ...(b.damaged ?? [])])].sort();
  return {
    instance: a.instance ?? b.instance,
    ...(descent && { descent }),
    isEncrypted: a.isEncrypted || b.isEncrypted,
    predecessors: union(
      [...a.predecessors, ...b.predecessors],
      ({ timeline }) => timeline,
      (x, y) => y.runMs - x.runMs || y.revision - x.revision || y.sinceRunMs - x.sinceRunMs,
    ),
    snapshots: union(
      [...a.snapshots, ...b.snapshots],
      ({ name }) => name,
      (x, y) => y.members.length - x.members.length || x.runMs - y.runMs,
    ),
    keptFrom: comparePlaces(a.keptFrom, b.keptFrom) < 0 ? b.keptFrom : a.keptFrom,
    corrupt: union(
      [...a.corrupt, ...b.corrupt],
      ({ member }) => member,
      (x, y) => y.runMs - x.runMs,
    ),
    diverged: union(
      [...a.diverged, ...b.diverged],
      ({ job }) => job,
      (x, y) => x.after - y.after,
    ),
    users: union([...a.users, ...b.users], ({ id }) => id, latestSpanFirst),
    ...(damaged.length > 0 && { damaged }),
  };
}

/** Tells whether one of these members had a CORRUPT alarm after it gave a snapshot or a hash at this run time. */
export function isSuspect({ corrupt }: Manifest, members: readonly string[], runMs: number): boolean {
  return corrupt.some(
    (alarm) => runMs <= alarm.runMs && (alarm.member === '0' || members.length === 0 || members.includes(alarm.member)),
  );
}

const checksumOf = (content: unknown): number => crc32c(0, latin1ToBytes(JSON.stringify(content) ?? ''));

export const encodeManifest = (content: Manifest): Uint8Array =>
  latin1ToBytes(`${JSON.stringify({ version, checksum: checksumOf(content), content })}\n`);

/** @throws CodedError backup/damaged, backup/version */
export function decodeManifest(name: string, bytes: Uint8Array): Manifest {
  let file: { readonly version?: number; readonly checksum?: number; readonly content?: Manifest } | null;
  try {
    file = JSON.parse(latin1FromBytes(bytes));
  } catch {
    throw damaged(name, 'it is no JSON');
  }
  if (file?.content === undefined || file.checksum !== checksumOf(file.content)) {
    throw damaged(name, 'its checksum is wrong');
  }
  if (file.version === version) return file.content;
  throw new CodedError('backup/version', `${name} has version ${file.version} of the format; use a newer release`);
}
