import { compareVersions, parseVersion } from '@quorate/api';
import { quorumOf } from '@quorate/base';
import { endpointAddress, listed, shownName } from '@quorate/text-formats';
import { groupsOf } from './finding.ts';
import {
  type FailedEndpoint,
  hasAutopilot,
  instanceOf,
  isFailure,
  type ListedMember,
  metricsOf,
  type Responder,
  statusOf,
} from './observations.ts';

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

export const isSameAddress = (a: string, b: string): boolean => (endpointAddress(a) ?? a) === (endpointAddress(b) ?? b);

/** Relates the responses of the endpoints to the members of one cluster. */
export class ClusterView {
  readonly clusterId: bigint | undefined;
  /** The history that this view is about; undefined if no member shows one. */
  readonly instance: string | undefined;
  /** One responder for each member, with the newest log first. */
  readonly responders: readonly Responder[];
  /** These responders belong to other clusters. */
  readonly foreign: readonly Responder[];
  /** These responders have the id of this cluster, but another history. */
  readonly ofOtherInstances: readonly Responder[];
  readonly leader: Responder | undefined;
  /** Is empty if no member list could be read. */
  readonly members: readonly ViewedMember[];
  readonly failed: readonly FailedEndpoint[];
  private readonly all: readonly Responder[];

  constructor(all: readonly Responder[], failed: readonly FailedEndpoint[]) {
    this.all = all;
    this.failed = failed;
    const clusterOf = ({ now }: Responder) => statusOf(now)?.clusterId;
    // An advertised URL such as localhost may lead to another cluster, so only the user's endpoints choose it.
    const given = all.filter((responder) => responder.isGiven && clusterOf(responder) !== undefined);
    this.clusterId = groupsOf(given, clusterOf).map(([first]) => clusterOf(first))[0];
    this.foreign = all.filter((responder) => (clusterOf(responder) ?? this.clusterId) !== this.clusterId);
    const namesakes = all.filter((responder) => !this.foreign.includes(responder));
    this.instance = commonInstance(namesakes.filter(({ isGiven }) => isGiven)) ?? commonInstance(namesakes);
    this.ofOtherInstances = namesakes.filter((one) => isOfOtherInstance(one, this.instance, namesakes));
    const own = namesakes.filter((responder) => !this.ofOtherInstances.includes(responder));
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

  memberAtClientUrl(endpoint: string): ViewedMember | undefined {
    return this.members.find(({ clientUrls }) => clientUrls.some((url) => isSameAddress(url, endpoint)));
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
      if (this.ofOtherInstances.includes(other)) return `${url} leads to another history`;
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

/** Returns the instance that most of the members have. */
function commonInstance(responders: readonly Responder[]): string | undefined {
  const members = groupsOf(responders, ({ now }) => `${now.id} ${instanceOf(now)}`);
  const instances = members.flatMap(([{ now }]) => instanceOf(now) ?? []);
  return groupsOf(instances, (instance) => instance)[0]?.[0];
}

/** A member without an instance belongs to the history of the others, unless one of them refuses it. */
function isOfOtherInstance(
  { now, members }: Responder,
  instance: string | undefined,
  all: readonly Responder[],
): boolean {
  if (instanceOf(now) !== undefined) return instanceOf(now) !== instance;
  const urls = (isFailure(members) ? [] : members).find(({ id }) => id === now.id)?.peerUrls ?? [];
  return all
    .flatMap((one) => (instanceOf(one.now) === instance ? (metricsOf(one.now)?.otherInstances ?? []) : []))
    .some(({ peerUrl }) => urls.includes(peerUrl));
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
