import type { MemberInfo } from '@quorate/api';
import type { Damage } from '@quorate/base';
import { memberAt, recoverAdvice } from '@quorate/recovery';
import { hasServed, memberIdText } from '@quorate/state-machine';
import { areCompatible, describeInstance, type Instance } from '@quorate/storage';
import { membersOfOwnHistory, objectToReplacement, type Provenance } from './prove-history.ts';
import { type ClusterFlags, objectAsStranger, strangerAdvice } from './recognize-cluster.ts';
import { type MemberPeer, type Peer, runningOf } from './survey.ts';

/** What a member without usable files knows. */
export interface StartView {
  readonly flags: ClusterFlags;
  readonly ownUrls: readonly string[];
  /** The URLs of other members that the flags or the directory name. */
  readonly namedUrls: readonly string[];
  /** The flags name this member as one of a new cluster. */
  readonly isFounder: boolean;
  /** The directory shows that it has belonged to a cluster. */
  readonly hasPast: boolean;
  readonly own: Provenance | undefined;
  /** It is defined if the member has files, which it would have to move aside. */
  readonly damage: Damage | undefined;
  /** Tells why no leader gives this member a new id. */
  readonly obstacle: string | undefined;
  readonly peers: readonly Peer[];
}

/** The member starts with an empty log under an id that the cluster has. */
export interface Resume {
  readonly kind: 'resume';
  readonly reason: string;
  readonly clusterId: bigint;
  readonly instance: Instance | undefined;
  readonly id: bigint;
  readonly members: readonly MemberInfo[];
  /** No member has more than the entries with which a new cluster starts. */
  readonly isForming: boolean;
}

export type StartDecision =
  | { readonly kind: 'form'; readonly reason: string }
  | Resume
  /** The member asks the leader for a new id. */
  | { readonly kind: 'ask'; readonly leader: MemberPeer; readonly replaces: bigint }
  /**
   * `clusterUrls` are the peer URLs of a cluster that has this member, if only its requests have led to that cluster.
   */
  | { readonly kind: 'wait'; readonly reason: string; readonly clusterUrls?: readonly string[] };

const wait = (reason: string): StartDecision => ({ kind: 'wait', reason });
export const isLeader = ({ status }: MemberPeer): boolean => status !== undefined && status.leader === status.id;

/** Returns the member with the newest list. */
export const newestOf = (running: readonly MemberPeer[]): MemberPeer | undefined => running.toSorted(byKnowledge)[0];

export function decideStart(view: StartView): StartDecision {
  const { own, damage, ownUrls } = view;
  const twin = view.peers.find(({ url }) => ownUrls.includes(url));
  if (twin !== undefined) return wait(`another process responds at ${twin.url}, which is a peer URL of this member`);
  const running = membersOfOwnHistory(own, runningOf(view.peers));
  const newest = newestOf(running);
  if (newest === undefined) return decideWithoutCluster(view);
  const division = findDivision(running);
  if (division !== undefined) return wait(`${division}. Stop the members of the cluster that is not meant`);
  const objection = objectToReplacement(own, damage, running);
  if (objection !== undefined) return wait(`${objection}. ${recoverAdvice.choose}`);
  const listed = memberAt(newest.members, ownUrls);
  const decision = decideInCluster(view, running, newest, listed);
  const wasMember = own?.clusterId === newest.clusterId && (damage !== undefined || own.instance.id !== undefined);
  const stranger = wasMember
    ? undefined
    : objectAsStranger({ ...view, running, listed, keepsId: decision.kind === 'resume' });
  if (stranger === undefined) {
    if (decision.kind !== 'wait' || listed === undefined || view.namedUrls.length > 0) return decision;
    return { ...decision, clusterUrls: newest.members.flatMap(({ peerUrls }) => peerUrls) };
  }
  const cluster = `the cluster ${memberIdText(newest.clusterId)} at ${newest.url}`;
  return wait(`${cluster} is not the one that the flags describe: ${stranger}. ${strangerAdvice(running, listed)}`);
}

/** Names two members that belong to different clusters. */
function findDivision(running: readonly MemberPeer[]): string | undefined {
  for (const one of running) {
    for (const other of running) {
      if (one.clusterId !== other.clusterId) return `${one.url} and ${other.url} belong to different clusters`;
      if (one.instance === undefined || other.instance === undefined || areCompatible(one.instance, other.instance))
        continue;
      return `${one.url} has ${describeInstance(one.instance)}, but ${other.url} has ${describeInstance(other.instance)}`;
    }
  }
  return undefined;
}

function decideInCluster(
  view: StartView,
  running: readonly MemberPeer[],
  newest: MemberPeer,
  listed: MemberInfo | undefined,
): StartDecision {
  const { clusterId, members } = newest;
  const obstacle = view.obstacle ?? (hasPlainLeader(running) ? 'the leader runs without the autopilot' : undefined);
  const ask = isLeader(newest)
    ? ({ kind: 'ask', leader: newest, replaces: listed?.id ?? 0n } as const)
    : wait(`the cluster has no leader${describe(view.peers)}. ${recoverAdvice.lostMajority}`);
  if (listed === undefined) {
    if (obstacle === undefined) return ask;
    return wait(
      `${obstacle}; correct that, or add this member with \`quorate ctl member add NAME --peer-urls=${view.ownUrls}\``,
    );
  }
  const { id } = listed;
  const served = running.flatMap((peer) => peer.members).filter(hasServed);
  // A restored cluster has no member that has served either.
  const isRestored = ({ status, instance }: MemberPeer) =>
    (status?.revision ?? 1) > 1 || instance?.origin === 'restored';
  const isForming = served.length === 0 && !running.some(isRestored);
  const instance = running.find((peer) => peer.instance?.id !== undefined)?.instance;
  const resume = (reason: string): Resume => ({ kind: 'resume', reason, clusterId, instance, id, members, isForming });
  if (!served.some((member) => member.id === id)) return resume('the cluster expects this member');
  // The guard for lost logs makes the old id safe.
  const keepsId = `it keeps the id ${memberIdText(id)}, and votes once it has the data again`;
  if (obstacle !== undefined) return resume(`${obstacle}; ${keepsId}`);
  const isOneOfTwo = !listed.isLearner && members.filter(({ isLearner }) => !isLearner).length === 2;
  return isOneOfTwo && view.damage === undefined ? resume(`the other voter has no majority alone; ${keepsId}`) : ask;
}

/** A peer that does not respond may have the cluster's data, so all must say that they have none. */
function decideWithoutCluster({ peers, isFounder, hasPast, damage }: StartView): StartDecision {
  const silence = `no member of a cluster responds${describe(peers)}`;
  if (damage !== undefined || !isFounder) return wait(silence);
  if (hasPast)
    return wait(
      `${silence}. This directory has belonged to a cluster. Only if all its data is lost, stop this member, rename \`member\` in its data directory, and start it again`,
    );
  if (peers.every(({ kind }) => kind === 'empty')) return { kind: 'form', reason: 'no member has data' };
  return wait(
    `no member of a cluster responds, and a new one needs all its members, with empty directories${describe(peers)}`,
  );
}

/** Sorts the member with the newest list first. */
function byKnowledge(a: MemberPeer, b: MemberPeer): number {
  return (
    Number(isLeader(b)) - Number(isLeader(a)) ||
    (b.status?.appliedIndex ?? 0) - (a.status?.appliedIndex ?? 0) ||
    b.members.filter(hasServed).length - a.members.filter(hasServed).length
  );
}

function hasPlainLeader(running: readonly MemberPeer[]): boolean {
  if (running.some(isLeader)) return false;
  const plainUrls = running.flatMap(({ url, status }) => (status === undefined ? [url] : []));
  const knowsPlainLeader = ({ members, status }: MemberPeer) =>
    members.some(({ id, peerUrls }) => id === status?.leader && peerUrls.some((url) => plainUrls.includes(url)));
  return plainUrls.length === running.length || running.some(knowsPlainLeader);
}

const conditions = { empty: 'has no data', damaged: 'has damaged data', starting: 'is starting' };

function conditionOf(peer: Peer): string {
  if (peer.kind === 'member') return peer.status === undefined ? 'runs' : `runs at entry ${peer.status.appliedIndex}`;
  if (peer.kind !== 'silent') return conditions[peer.kind];
  return peer.httpStatus === 404 ? 'is no peer URL' : `does not respond (${peer.problem})`;
}

const describe = (peers: readonly Peer[]): string => peers.map((peer) => `; ${peer.url} ${conditionOf(peer)}`).join('');
