import type { MemberInfo } from '@quorate/api';
import type { Damage } from '@quorate/base';
import { hasServed, memberIdText } from '@quorate/state-machine';
import type { DataDirectoryLayout, Instance } from '@quorate/storage';
import type { DirectoryState } from '../directory/inspect-directory.ts';
import type { Contents } from '../directory/read-contents.ts';

/** The files of one member. */
export interface Copy {
  readonly layout: DataDirectoryLayout;
  readonly state: DirectoryState;
  readonly contents: Contents;
  /** The last change of the files, by the clock of their machine. It is shown, and decides nothing. */
  readonly modifiedMs?: number | undefined;
}

/** A member that responds at a peer URL. */
export interface RunningMember {
  readonly kind: 'running';
  readonly url: string;
  readonly clusterId: bigint;
  readonly members: readonly MemberInfo[];
  readonly instance?: Instance | undefined;
  /** The member has just made a linearizable read. */
  readonly hasMajority: boolean;
  readonly revision?: number | undefined;
  /** The last entry of its log. etcd does not tell it. */
  readonly last?: { readonly index: number; readonly term: number } | undefined;
  /** Tells why nothing proves that this member continues the history of the examined files. */
  readonly objection?: string | undefined;
  /** The member leads, and its autopilot accepts the credentials of this member's autopilot. */
  readonly admits: boolean;
}

/**
 * A peer URL at which no member runs. A process is `waiting` if its autopilot says that it has no usable files, and
 * `unclear` if it accepts connections but gives no answer.
 */
export interface Listener {
  readonly kind: 'waiting' | 'unclear' | 'gone';
  readonly url: string;
  readonly problem: string;
}

export type OtherMember = RunningMember | Listener;

/** The value of `--keep`. */
export type Choice = { readonly text: string } & (
  | { readonly kind: 'cluster'; readonly url: string }
  | { readonly kind: 'directory'; readonly copy: Copy }
  | { readonly kind: 'snapshot'; readonly copy: Copy }
);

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
  readonly choice: Choice | undefined;
  /** The member rejoins even if its files seem usable. */
  readonly replaces: boolean;
  readonly others: readonly OtherMember[];
}

/** Returns what is wrong with the files. A mark of an earlier start may forbid more than the files show. */
export function damageOf({ state, contents }: Copy): Damage | undefined {
  const marked = state.kind === 'damaged' ? state.damage : undefined;
  return marked !== undefined && marked.kind !== 'unusable' ? marked : (contents.damage ?? marked);
}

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
