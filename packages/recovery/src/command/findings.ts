import { type ContentComparison, type Descent, type History, type MemberInfo, mayBeSameHistory } from '@quorate/api';
import { type Damage, quorumOf } from '@quorate/base';
import { hasServed, memberIdText } from '@quorate/state-machine';
import { type DataDirectoryLayout, historyOfMember, type Instance } from '@quorate/storage';
import type { Space } from '../directory/check-space.ts';
import { type DirectoryState, hasLog } from '../directory/inspect-directory.ts';
import { type Contents, revisionOf } from '../directory/read-contents.ts';
import type { RepairFindings } from '../plan/plan-repair.ts';
import type { SalvageResult } from '../salvage/salvage.ts';

/** The files of one member. */
export interface Copy {
  readonly layout: DataDirectoryLayout;
  readonly state: DirectoryState;
  readonly contents: Contents;
  readonly sizes: Space;
  /** The last change of the files, by the clock of their machine. It is shown, and decides nothing. */
  readonly modifiedMs?: number | undefined;
  /** A healing repairs this damage without a loss. `contents` describes the files after that. */
  readonly healable?:
    | (Damage & {
        readonly space: Space;
        readonly hasFlippedBits?: boolean;
        /** Two other bits would explain the damage of these pages too, so a start does not restore their bits. */
        readonly ambiguousPages?: readonly number[];
      })
    | undefined;
  /** Someone has copied a saved snapshot over the database. The text names the choices. */
  readonly placedSnapshot?: string | undefined;
}

/** A member that responds at a peer URL. */
export interface RunningMember {
  readonly kind: 'running';
  readonly url: string;
  readonly clusterId: bigint;
  readonly members: readonly MemberInfo[];
  readonly instance?: Instance | undefined;
  readonly descent?: Descent | undefined;
  /** The member has just made a linearizable read. */
  readonly hasMajority: boolean;
  readonly revision?: number | undefined;
  /** The last entry of its log. etcd does not tell it. */
  readonly last?: { readonly index: number; readonly term: number } | undefined;
  /** The member leads, and knows that the owner of the examined files has acknowledged the entries up to this index. */
  readonly acknowledgedIndex?: number | undefined;
  /** Tells why nothing proves that this member continues the history of the examined files. */
  readonly objection?: string | undefined;
  /** The member leads, and its autopilot accepts the credentials of this member's autopilot. */
  readonly admits: boolean;
}

/** A peer URL at which no member responds. */
interface Listener {
  /**
   * - `waiting`: the autopilot of a process says that it has no usable files
   * - `unclear`: a process accepts connections, but gives no answer
   * - `gone`: the machine refuses connections
   * - `unreachable`: not even the machine responds
   */
  readonly kind: 'waiting' | 'unclear' | 'gone' | 'unreachable';
  readonly url: string;
  readonly problem: string;
  readonly hasDamagedFiles?: boolean;
}

export type OtherMember = RunningMember | Listener;

/** A moment of a continuous backup. */
export interface BackupMoment {
  readonly timeline: string;
  readonly revision: number;
  /** The cluster id, in hexadecimal. */
  readonly clusterId: string;
  readonly instanceId: string | undefined;
  /** The backup shows that clients have used an unrelated history after this one. */
  readonly isReplaced?: boolean;
  /** The operator has chosen the users and roles. */
  readonly hasChosenUsers: boolean;
  /** Describes the moment for a person. */
  readonly text: string;
}

/**
 * `member` and `backup` name the one that provably has all writes of the other. `revision` is that of the member's
 * files, without the uncommitted entries that the backup contradicts.
 */
export type Comparison =
  | { readonly kind: 'member'; readonly revision: number }
  | { readonly kind: 'backup'; readonly revision: number; readonly dropsEntries: boolean }
  /** `reason` continues a sentence that begins with "the backup". */
  | { readonly kind: 'doubt'; readonly reason: string };

/** A moment of a continuous backup, whose database is in `copy`. */
export interface SavedState {
  readonly moment: BackupMoment;
  readonly copy: Copy;
  /** It is missing if the member has no files to compare. */
  readonly comparison?: Comparison | undefined;
}

/** The value of `--keep`. */
export type Choice = { readonly text: string } & (
  | { readonly kind: 'cluster'; readonly url: string }
  | { readonly kind: 'backup' }
  | { readonly kind: 'directory'; readonly copy: Copy }
  | { readonly kind: 'snapshot'; readonly copy: Copy; readonly lacksChecksum?: boolean }
);

/** Returns the files that the operator has chosen. */
export const chosenCopy = (choice: Choice | undefined): Copy | undefined =>
  choice !== undefined && 'copy' in choice ? choice.copy : undefined;

/** All that `quorate recover` knows when it makes its plan. */
export interface Findings {
  readonly name: string;
  /** The peer URLs that the flags give this member, in any spelling. */
  readonly ownUrls: readonly string[];
  readonly advertisedUrls: readonly string[];
  /** The names that the flags give to peer URLs. */
  readonly names: ReadonlyMap<string, string>;
  readonly learnersMax: number;
  readonly own: Copy;
  readonly compared: readonly Copy[];
  /** The directories with files that were set aside earlier. */
  readonly earlierCopies: readonly string[];
  /** Clients may have seen this revision, as those directories or the backup show. */
  readonly earlierRevision: number;
  /** The time of the examination. */
  readonly wallMs: number;
  /** The comparison of the own database with the chosen data. */
  readonly ownContents?: ContentComparison | undefined;
  /** The operator confirms that a new cluster replaces all the other members. */
  readonly stopsFormerMembers?: boolean;
  /** The operator asks a new cluster to compact its history. */
  readonly marksCompacted?: boolean;
  readonly choice: Choice | undefined;
  /** The member rejoins even if its files seem usable. */
  readonly replaces: boolean;
  /** The operator asks for a salvage even if the files seem usable. */
  readonly wantsSalvage?: boolean;
  /** The salvage writes this new directory, and the member's own one stays as it is. */
  readonly outputPath?: string | undefined;
  /** The result of the salvage that a verdict has asked for, or the reason why there is none. */
  readonly salvage?: SalvageResult | string | undefined;
  /** The location of the continuous backup, if the plan may use its writes. */
  readonly backupName?: string | undefined;
  /** The moment of that backup that a verdict has asked for. */
  readonly saved?: SavedState | undefined;
  /** The moment of that backup that the salvage has read, compared with the result. */
  readonly salvagedMoment?: (BackupMoment & { readonly hasNewerUsers: boolean }) | undefined;
  /** The operator has said that the plan needs no backup. */
  readonly isWithoutBackup?: boolean;
  /** It has one of the own URLs only if a member responds there. */
  readonly others: readonly OtherMember[];
}

/** Returns what is wrong with the files. A mark of an earlier start may forbid more than the files show. */
export function damageOf({ state, contents }: Copy): Damage | undefined {
  const marked = state.kind === 'damaged' ? state.damage : undefined;
  return marked !== undefined && marked.kind !== 'unusable' ? marked : (contents.damage ?? marked);
}

/** Describes files that no member can use for `planRepair`. A copy has the contents from after any possible healing. */
export const repairFindingsOf = (copy: Copy): RepairFindings => ({
  damage: damageOf(copy) ?? { kind: 'different' },
  databaseBytes: copy.sizes.databaseBytes,
  hasLog: hasLog(copy.state),
  hasOtherMembers: copy.contents.members.length > 1,
  healing: { reason: 'no healing helps' },
});

/** Leaves out the members that have started without data and have not received any. */
export const withData = (others: readonly OtherMember[]): RunningMember[] =>
  others.filter((one) => one.kind === 'running').filter(({ members }) => members.some(hasServed));

export const memberAt = (members: readonly MemberInfo[], urls: readonly string[]): MemberInfo | undefined =>
  members.find(({ peerUrls }) => peerUrls.some((url) => urls.includes(url)));

export const nameOfMember = ({ name, id }: MemberInfo): string => name || memberIdText(id);

/** Returns the name of the member at a peer URL, or the URL. */
export function nameAt({ own, others, names }: Findings, url: string): string {
  const lists = [...withData(others).map(({ members }) => members), own.contents.members];
  return lists.map((members) => memberAt(members, [url])?.name).find(Boolean) ?? names.get(url) ?? url;
}

export const hasInstanceId = ({ instance }: RunningMember): boolean => instance?.id !== undefined;

export const historyOfCopy = ({ contents }: Copy): History =>
  historyOfMember({
    clusterId: contents.ids?.clusterId,
    instance: contents.instance,
    descent: contents.database?.descent,
    revision: revisionOf(contents),
  });

export function historyOfSaved({ moment, copy }: SavedState): History {
  const { clusterId, instanceId: instance, revision } = moment;
  return { clusterId, instance, revision, descent: copy.contents.database?.descent };
}

/** A member that has not received the data yet lacks the descent, so only the ids count. */
export const isSameCluster = (one: RunningMember, other: RunningMember): boolean =>
  mayBeSameHistory(historyOfMember({ ...one, descent: undefined }), historyOfMember({ ...other, descent: undefined }));

/** Returns the member with the newest list. */
export const newestOf = (group: readonly RunningMember[]): RunningMember | undefined =>
  group.find(({ hasMajority }) => hasMajority) ?? group.toSorted((a, b) => (b.revision ?? 0) - (a.revision ?? 0))[0];

export const urlsOf = (group: readonly OtherMember[]): string[] => group.map(({ url }) => url);
export const isAt = (member: MemberInfo, urls: readonly string[]): boolean => memberAt([member], urls) !== undefined;

/** Tells whether the members at these URLs are a majority of a list. */
export function areMajority(members: readonly MemberInfo[], urls: readonly string[]): boolean {
  const voters = members.filter(({ isLearner }) => !isLearner);
  return voters.filter((voter) => isAt(voter, urls)).length >= quorumOf(voters.length);
}

/** etcd 3.4 cannot confirm a majority, and neither can a cluster during an election. */
export const isAlive = (group: readonly RunningMember[]): boolean =>
  group.some(({ hasMajority }) => hasMajority) || areMajority(newestOf(group)?.members ?? [], urlsOf(group));

/** Returns the member whose files these are, as their own list has it. */
export const ownerOf = ({ contents }: Copy): MemberInfo | undefined =>
  contents.members.find(({ id }) => id === contents.ids?.memberId);

/** Tells whether the settings describe this member. Either its name or its address may have changed. */
export const isDescribed = ({ name, ownUrls }: Findings, member: MemberInfo): boolean =>
  member.name === name || isAt(member, ownUrls);
