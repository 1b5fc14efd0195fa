import type { MemberInfo } from '@quorate/api';
import { hasServed, memberIdText } from '@quorate/state-machine';
import type { MemberPeer, Peer } from './survey.ts';

/** What a member without usable files knows. */
export interface StartView {
  readonly ownUrls: readonly string[];
  /** The flags name this member as one of a new cluster. */
  readonly isFounder: boolean;
  /** The member has files, which it would have to move aside. */
  readonly isDamaged: boolean;
  /** Tells why no leader admits this member, if its credentials are the reason. */
  readonly forbidden: string | undefined;
  readonly peers: readonly Peer[];
}

/** The member starts with an empty log under an id that the cluster has. */
export interface Resume {
  readonly kind: 'resume';
  readonly reason: string;
  readonly clusterId: bigint;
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
  | { readonly kind: 'wait'; readonly reason: string };

export const lostMajorityAdvice =
  'If a majority is lost for good, start the member with the highest entry once with --force-new-cluster';

const wait = (reason: string): StartDecision => ({ kind: 'wait', reason });
export const isLeader = ({ status }: MemberPeer): boolean => status !== undefined && status.leader === status.id;

export const memberAt = (members: readonly MemberInfo[], urls: readonly string[]): MemberInfo | undefined =>
  members.find(({ peerUrls }) => peerUrls.some((url) => urls.includes(url)));

export function decideStart(view: StartView): StartDecision {
  const twin = view.peers.find(({ url }) => view.ownUrls.includes(url));
  if (twin !== undefined) return wait(`another process responds at ${twin.url}, which is a peer URL of this member`);
  const running = view.peers.filter((peer) => peer.kind === 'member');
  const [newest] = running.toSorted(byKnowledge);
  if (newest === undefined) return decideWithoutCluster(view);
  const other = running.find(({ clusterId }) => clusterId !== newest.clusterId);
  if (other !== undefined) return wait(`${newest.url} and ${other.url} belong to different clusters`);
  const { clusterId, members } = newest;
  const own = memberAt(members, view.ownUrls);
  const obstacle = view.forbidden ?? (hasPlainLeader(running) ? 'the leader runs without the autopilot' : undefined);
  const ask = isLeader(newest)
    ? ({ kind: 'ask', leader: newest, replaces: own?.id ?? 0n } as const)
    : wait(`the cluster has no leader${describe(view.peers)}. ${lostMajorityAdvice}`);
  if (own === undefined) {
    if (obstacle === undefined) return ask;
    return wait(
      `${obstacle}; correct that, or add this member with \`quorate ctl member add NAME --peer-urls=${view.ownUrls}\``,
    );
  }
  const served = running.flatMap((peer) => peer.members).filter(hasServed);
  // A restored cluster has no member that has served either, but it has keys.
  const isForming = served.length === 0 && running.every(({ status }) => (status?.revision ?? 1) <= 1);
  const resume = (reason: string): Resume => ({ kind: 'resume', reason, clusterId, id: own.id, members, isForming });
  if (!served.some(({ id }) => id === own.id)) return resume('the cluster expects this member');
  // The guard for lost logs makes the old id safe.
  const keepsId = `it keeps the id ${memberIdText(own.id)}, and votes once it has the data again`;
  if (obstacle !== undefined) return resume(`${obstacle}; ${keepsId}`);
  const isOneOfTwo = !own.isLearner && members.filter(({ isLearner }) => !isLearner).length === 2;
  return isOneOfTwo && !view.isDamaged ? resume(`the other voter has no majority alone; ${keepsId}`) : ask;
}

/** A peer that does not respond may have the cluster's data, so all must say that they have none. */
function decideWithoutCluster({ peers, isFounder, isDamaged }: StartView): StartDecision {
  if (isDamaged || !isFounder) return wait(`no member of a cluster responds${describe(peers)}`);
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
  return peer.problem.includes('status 404') ? 'is no peer URL' : `does not respond (${peer.problem})`;
}

const describe = (peers: readonly Peer[]): string => peers.map((peer) => `; ${peer.url} ${conditionOf(peer)}`).join('');
