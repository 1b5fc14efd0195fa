import { compareVersions, type History, parseVersion } from '@quorate/api';
import { quorumOf } from '@quorate/base';
import { listed, shownName } from '@quorate/text-formats';
import { groupsOf } from './finding.ts';
import {
  type FailedEndpoint,
  hasAutopilot,
  historyIn,
  isFailure,
  type ListedMember,
  metricsOf,
  type Responder,
  statusOf,
} from './observations.ts';
import {
  areTwoHistories,
  combinedHistory,
  type EndpointFacts,
  groupByHistory,
  isOtherCluster,
  isRestoredFrom,
  isSameAddress,
} from './two-histories.ts';

/**
 * What is known about a member:
 * - `responds`: the doctor has examined it
 * - `connected`: only its peers reach it
 * - `hangs`: it accepts connections but does not respond, and its peers may not have noticed yet
 * - `down`: neither the doctor nor its peers reach it
 * - `unknown`: the doctor does not reach it, and no metrics tell whether its peers do
 */
export type Presence = 'responds' | 'connected' | 'hangs' | 'down' | 'unknown';

export interface ViewedMember extends ListedMember {
  readonly presence: Presence;
}

/** Relates the responses of the endpoints to the members of one cluster. */
export class ClusterView {
  /** The history that this view is about. */
  readonly history: History;
  /** One responder for each member, with the newest log first. */
  readonly responders: readonly Responder[];
  /** These responders belong to unrelated clusters. */
  readonly foreign: readonly Responder[];
  /** These responders have another history of this cluster. */
  readonly rivals: readonly Responder[];
  readonly leader: Responder | undefined;
  /** Is empty if no member list could be read. */
  readonly members: readonly ViewedMember[];
  readonly failed: readonly FailedEndpoint[];
  private readonly all: readonly Responder[];

  constructor(all: readonly Responder[], failed: readonly FailedEndpoint[]) {
    this.all = all;
    this.failed = failed;
    const [side = [], ...others] = sidesOf(all);
    this.history = combinedHistory(side);
    const namesakes = side.map(({ responder }) => responder);
    const own = namesakes.filter((responder) => !isRefused(responder, namesakes));
    const rivals = others.filter((other) => areTwoHistories(side, other)).flat();
    this.foreign = others.flat().flatMap((other) => (rivals.includes(other) ? [] : other.responder));
    this.rivals = all.filter((responder) => !own.includes(responder) && !this.foreign.includes(responder));
    this.responders = groupsOf(own, ({ now }) => now.id)
      .map(([first]) => first)
      .sort(newestFirst);
    this.leader = this.responders.find(({ now }) => now.isLeader);
    const [list = []] = this.responders.flatMap(({ members }) => (isFailure(members) ? [] : [members]));
    this.members = list
      .map((member) => ({ ...member, presence: this.presenceOf(member) }))
      .sort((a, b) => Number(a.name > b.name) - Number(a.name < b.name));
  }

  private presenceOf(member: ListedMember): Presence {
    const { id } = member;
    if (this.responderOf(id) !== undefined) return 'responds';
    const metrics = this.responders.flatMap(({ now }) => metricsOf(now) ?? []);
    const isConnected = metrics.some(({ connected }) => connected.includes(id));
    if (metrics.length > 0 && !isConnected) return 'down';
    if (this.isSilent(member) || this.hasLostLog(id)) return 'hangs';
    return isConnected ? 'connected' : 'unknown';
  }

  /** Such a member is connected to its peers, but it neither votes nor stores entries. */
  hasLostLog(id: bigint): boolean {
    return this.responders.some(({ now }) => metricsOf(now)?.lostLogs?.includes(id));
  }

  /** Tells whether a process accepts connections at a client URL of the member, but does not respond. */
  isSilent({ clientUrls }: ListedMember): boolean {
    return this.failed.some(({ endpoint, hangs }) => hangs && clientUrls.some((url) => isSameAddress(url, endpoint)));
  }

  /**
   * Tells whether all voters that respond run the autopilot. The others then probably do too. A learner counts only if
   * no voter responds.
   */
  get hasAutopilot(): boolean {
    const voters = this.responders.filter(({ now }) => !now.isLearner);
    return this.responders.length > 0 && (voters.length > 0 ? voters : this.responders).every(hasAutopilot);
  }

  /** The responders that are known to run etcd. */
  get etcdResponders(): readonly Responder[] {
    return this.responders.filter((responder) => programOf(responder) === 'etcd');
  }

  /** Tells whether etcd and Quorate run side by side. */
  get isMixed(): boolean {
    return this.etcdResponders.length > 0 && this.responders.some((responder) => programOf(responder) === 'quorate');
  }

  /** Tells whether a member reports an entry that another member may have applied differently. */
  get hasDivergentEntries(): boolean {
    return this.responders.some(({ now }) => (metricsOf(now)?.divergentEntries?.size ?? 0) > 0);
  }

  get learners(): readonly ViewedMember[] {
    return this.members.filter(({ isLearner }) => isLearner);
  }

  /**
   * Tells whether a learner is meant to stay one, because it runs without the autopilot of its cluster. A learner that
   * the doctor cannot examine counts too if it serves clients, which a learner with the autopilot normally does not.
   */
  isPermanentLearner({ id, isLearner, presence, clientUrls }: ViewedMember): boolean {
    if (!this.hasAutopilot || !isLearner) return false;
    const responder = this.responderOf(id);
    return responder === undefined ? presence !== 'hangs' && clientUrls.length > 0 : !hasAutopilot(responder);
  }

  get voters(): readonly ViewedMember[] {
    return this.members.filter(({ isLearner }) => !isLearner);
  }

  get majority(): number {
    return quorumOf(this.voters.length);
  }

  /** The voters that are known to run. */
  get running(): readonly ViewedMember[] {
    return this.voters.filter(({ presence }) => presence === 'responds' || presence === 'connected');
  }

  /** The voters that respond, store entries and may vote, as far as they and the leader know. */
  get working(): readonly ViewedMember[] {
    return this.running.filter(({ id }) => {
      const responder = this.responderOf(id);
      return !this.isReportedNotWorking(id) && (responder === undefined || isWorking(responder));
    });
  }

  /** Only the leader knows that of each voter. */
  isReportedNotWorking(id: bigint): boolean {
    return this.leader !== undefined && metricsOf(this.leader.now)?.notWorking?.includes(id) === true;
  }

  /** Tells whether a disk that hangs keeps the cluster from committing entries. Reads may still succeed. */
  get areWritesStuck(): boolean {
    return this.working.length < this.majority && this.responders.some(isUnhealthy);
  }

  /**
   * A learner starts no election, so it remembers a leader that is long gone. It counts only if no voter responds, and
   * it has a peer.
   */
  get hasLeader(): boolean {
    const voters = this.responders.filter(({ now }) => !now.isLearner);
    if (voters.length > 0) return voters.some(({ now }) => now.hasLeader);
    return this.responders.some(
      ({ now }) => now.hasLeader && metricsOf(now)?.connected.some((id) => id !== now.id) !== false,
    );
  }

  /** Tells whether no member serves linearizable reads. Members may still name a leader then. */
  get isDown(): boolean {
    if (this.responders.some(({ read }) => read === 'served')) return false;
    return !this.hasLeader || this.responders.some(({ read }) => read !== undefined);
  }

  get hasLostMajority(): boolean {
    return this.isDown && this.members.length > 0 && this.running.length < this.majority;
  }

  memberOf(id: bigint): ViewedMember | undefined {
    return this.members.find((member) => member.id === id);
  }

  responderOf(id: bigint): Responder | undefined {
    return this.responders.find(({ now }) => now.id === id);
  }

  /** Returns the name of a member, escaped for terminals. A member without a known name has its endpoint or its id. */
  nameOf(id: bigint): string {
    const name = this.memberOf(id)?.name ?? '';
    return shownName(name || (this.responderOf(id)?.endpoint ?? id.toString(16)));
  }

  namesOf(ids: readonly bigint[]): string {
    return listed(ids.map((id) => this.nameOf(id)).sort());
  }

  /** Returns the endpoints for a command that changes the cluster. They avoid the members that the command is about. */
  endpointsWithout(...ids: readonly bigint[]): string[] {
    const usable = this.responders.filter((responder) => isWorking(responder) && !responder.now.isLearner);
    const others = usable.filter(({ now }) => !ids.includes(now.id));
    const chosen = [others, usable].find(({ length }) => length > 0) ?? this.responders;
    return chosen.map(({ endpoint }) => endpoint).sort();
  }

  /** Tells why the client URLs of a member have not led to it. */
  problemOf({ clientUrls }: ListedMember): string {
    const problems = clientUrls.map((url) => {
      const isAtUrl = ({ endpoint }: { endpoint: string }) => isSameAddress(endpoint, url);
      const other = this.all.find(isAtUrl);
      if (other === undefined) return `${url}: ${this.failed.find(isAtUrl)?.problem ?? 'not tried'}`;
      if (this.rivals.includes(other)) return `${url} leads to another history`;
      return `${url} leads to ${this.foreign.includes(other) ? 'another cluster' : this.nameOf(other.now.id)}`;
    });
    return problems.join('; ') || 'it has no client URL';
  }
}

export const servesReads = ({ now, read = 'served' }: Responder): boolean => now.hasLeader && read === 'served';

export const isUnhealthy = ({ now }: Responder): boolean =>
  metricsOf(now)?.isUnhealthy === true || statusOf(now)?.isUnhealthy === true;

/** A member whose disk hangs may still serve reads. */
export const isWorking = (responder: Responder): boolean => servesReads(responder) && !isUnhealthy(responder);

/** Quorate reports a version of etcd 3.7, so only the metrics tell it from that release. */
export function programOf({ now }: Responder): 'etcd' | 'quorate' | undefined {
  const metrics = metricsOf(now);
  if (metrics !== undefined) return metrics.isQuorate ? 'quorate' : 'etcd';
  return parseVersion(now.version) !== undefined && compareVersions(now.version, '3.7.0') < 0 ? 'etcd' : undefined;
}

/** A member does not read its index and its state at the same moment, so they fit only while it is idle. */
export const isIdle = ({ now, before }: Responder): boolean =>
  now.appliedIndex === now.committedIndex && now.appliedIndex === before?.appliedIndex;

export const idsOf = (responders: readonly Responder[]): bigint[] => responders.map(({ now }) => now.id);

/**
 * Returns the members of other clusters that call a restored member. A cluster that has another source, or that was
 * never restored, has only reused their peer's address.
 */
export function foreignPeersOf(responder: Responder): { history: History; peerUrl: string; isEtcd: boolean }[] {
  const own = historyIn(responder.now, responder.clusterId);
  const last = own.descent?.at(-1);
  return (metricsOf(responder.now)?.foreignPeers ?? [])
    .map(({ clusterId, ...peer }) => ({ ...peer, history: { clusterId } }))
    .filter(({ history }) => isRestoredFrom(own, history) || (last !== undefined && !isOtherCluster(last, history)));
}

export function factsOf(responder: Responder): EndpointFacts {
  const { endpoint, now, members } = responder;
  return {
    endpoint,
    history: historyIn(now, responder.clusterId),
    memberId: now.id,
    members: isFailure(members) ? [] : members,
    connected: metricsOf(now)?.connected,
    callers: foreignPeersOf(responder).map(({ history }) => history),
  };
}

/** Groups the responders by their history. The first group has the most members at the user's endpoints. */
function sidesOf(all: readonly Responder[]) {
  const sides = groupByHistory(all.map((responder) => ({ ...factsOf(responder), responder })));
  // An advertised URL such as localhost may lead to another cluster, so only the user's endpoints choose the side.
  const weightOf = (side: (typeof sides)[number]) =>
    new Set(side.flatMap(({ responder, memberId }) => (responder.isGiven ? memberId : []))).size;
  return sides.sort((a, b) => weightOf(b) - weightOf(a));
}

/** The records of a member without an instance id fit each history, but a peer with an id may know better. */
function isRefused(responder: Responder, all: readonly Responder[]): boolean {
  const { history, members, memberId } = factsOf(responder);
  const urls = history.instance === undefined ? (members.find(({ id }) => id === memberId)?.peerUrls ?? []) : [];
  return all.some(({ now }) => metricsOf(now)?.otherInstances.some(({ peerUrl }) => urls.includes(peerUrl)));
}

/**
 * A higher commit index includes all entries of a lower one. The term only breaks ties, because an isolated member
 * without pre-vote raises its term without receiving entries.
 */
function newestFirst({ now: a }: Responder, { now: b }: Responder): number {
  return (
    b.committedIndex - a.committedIndex ||
    (statusOf(b)?.term ?? 0) - (statusOf(a)?.term ?? 0) ||
    Number(b.isLeader) - Number(a.isLeader)
  );
}
