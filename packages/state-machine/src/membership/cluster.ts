import {
  compareIds,
  encodeMember,
  followsDifference,
  type GoJsonValue,
  jsonField,
  jsonString,
  type MemberInfo,
  memberIdText,
  parseGoJson,
} from '@quorate/api';
import {
  assert,
  type Logger,
  latin1FromBytes,
  latin1ToBytes,
  silentLogger,
  utf8FromBytes,
  utf8ToBytes,
} from '@quorate/base';
import { type Backend, BucketId, invalidRecord } from '@quorate/storage';
import { memberIdFromText } from './member.ts';
import { decodeMember, decodeMemberContext } from './member-json.ts';

export type MembershipBackend = Pick<Backend, 'put' | 'delete' | 'get' | 'range'>;

export interface ClusterDeps {
  readonly backend: MembershipBackend;
  readonly logger?: Logger;
}

export interface ClusterOptions {
  /** Limits the number of learners. All members of a cluster must use the same value. */
  readonly learnersMax?: number;
}

/** Lists the types of a raft ConfChange. */
export const ConfChangeKind = { addNode: 0, removeNode: 1, updateNode: 2, addLearnerNode: 3 } as const;

/** Describes a committed ConfChange. The context is the member as JSON, and it is empty for a removal. */
export interface MembershipChange {
  readonly type: number;
  readonly nodeId: bigint;
  readonly context: Uint8Array;
}

/** Lists the reasons to reject a change, with the messages that etcd uses. */
export const membershipRefusals = {
  'membership/id-removed': 'membership: ID removed',
  'membership/id-exists': 'membership: ID exists',
  'membership/id-not-found': 'membership: ID not found',
  'membership/peer-url-exists': 'membership: peerURL exists',
  'membership/not-learner': 'membership: can only promote a learner member',
  'membership/too-many-learners': 'membership: too many learner members in cluster',
} as const;
export type MembershipRefusal = keyof typeof membershipRefusals;

/**
 * Describes the result of a change. A rejected change does not change the configuration, and raft applies it with node
 * id 0.
 */
export type ChangeOutcome =
  | { readonly kind: 'added' | 'promoted' | 'updated'; readonly member: MemberInfo }
  /** `member` describes the member before its removal. */
  | { readonly kind: 'removed'; readonly member: MemberInfo }
  | { readonly kind: 'refused'; readonly code: MembershipRefusal };

export interface DowngradeInfo {
  readonly isEnabled: boolean;
  /** The version has the form `3.5.0`. It is empty when there is no downgrade. */
  readonly targetVersion: string;
}

/** Describes the whole membership, which the v2 store of a snapshot file also contains. */
export interface MembershipState {
  readonly members: readonly MemberInfo[];
  readonly removedIds: readonly bigint[];
  readonly version: string | undefined;
}

const removedMark = 'removed';
const versionKey = 'clusterVersion';
const downgradeKey = 'downgrade';
const noDowngrade: DowngradeInfo = { isEnabled: false, targetVersion: '' };

/**
 * Holds the members of the cluster according to the log. It stores them in the buckets `members`, `members_removed` and
 * `cluster`.
 */
export class Cluster {
  private backend: MembershipBackend;
  private readonly logger: Logger;
  private readonly learnersMax: number;
  private readonly byId = new Map<bigint, MemberInfo>();
  private readonly removed = new Set<bigint>();
  private clusterVersion: string | undefined = undefined;
  private downgradeInfo: DowngradeInfo = noDowngrade;
  private sorted: readonly MemberInfo[] | undefined = undefined;

  constructor(deps: ClusterDeps, options: ClusterOptions = {}) {
    this.backend = deps.backend;
    this.logger = deps.logger ?? silentLogger;
    this.learnersMax = options.learnersMax ?? 1;
    this.load();
  }

  /** Replaces the membership with that of another backend, which holds a leader's snapshot. */
  restore(backend: MembershipBackend): void {
    this.backend = backend;
    this.load();
  }

  /**
   * Replaces the membership with that of a v2 store and writes it to the backend. It is necessary for data of etcd 3.4
   * and 3.5, where only the v2 store is up to date.
   */
  replaceWith(state: MembershipState): void {
    for (const id of this.byId.keys()) this.backend.delete(BucketId.members, idKey(id));
    for (const id of this.removed) this.backend.delete(BucketId.membersRemoved, idKey(id));
    this.byId.clear();
    this.removed.clear();
    for (const member of state.members) this.set(member);
    for (const id of state.removedIds) this.markRemoved(id);
    if (state.version !== undefined) this.setClusterVersion(state.version);
    this.sorted = undefined;
  }

  /** Returns all members, including learners, by ascending id. */
  get members(): readonly MemberInfo[] {
    this.sorted ??= [...this.byId.values()].sort((a, b) => compareIds(a.id, b.id));
    return this.sorted;
  }

  get voters(): readonly MemberInfo[] {
    return this.members.filter((member) => !member.isLearner);
  }

  member(id: bigint): MemberInfo | undefined {
    return this.byId.get(id);
  }

  /** Returns whether the member was removed. A removed id can never join again. */
  isRemoved(id: bigint): boolean {
    return this.removed.has(id);
  }

  get removedIds(): readonly bigint[] {
    return [...this.removed].sort(compareIds);
  }

  /** Returns the cluster version, for example `3.6.0`, or undefined before the first leader has set it. */
  get version(): string | undefined {
    return this.clusterVersion;
  }

  get downgrade(): DowngradeInfo {
    return this.downgradeInfo;
  }

  get state(): MembershipState {
    return { members: this.members, removedIds: this.removedIds, version: this.clusterVersion };
  }

  /** Returns the reason why the change would be rejected now, or undefined. */
  check(change: MembershipChange): MembershipRefusal | undefined {
    const { type, nodeId } = change;
    if (this.removed.has(nodeId)) return 'membership/id-removed';
    const present = this.byId.get(nodeId);
    switch (type) {
      case ConfChangeKind.addNode:
      case ConfChangeKind.addLearnerNode:
        return this.checkAdd(change, present);
      case ConfChangeKind.removeNode:
        return present === undefined ? 'membership/id-not-found' : undefined;
      case ConfChangeKind.updateNode:
        if (present === undefined) return 'membership/id-not-found';
        return this.isUrlTaken(contextOf(change).member) ? 'membership/peer-url-exists' : undefined;
      default:
        assert(false, `conf change of unknown type ${type}`);
        return undefined;
    }
  }

  /** Applies a committed change. Every member rejects the same changes. */
  apply(change: MembershipChange): ChangeOutcome {
    const code = this.check(change);
    if (code !== undefined) return { kind: 'refused', code };
    const present = this.byId.get(change.nodeId);
    if (change.type === ConfChangeKind.removeNode) {
      this.byId.delete(change.nodeId);
      this.sorted = undefined;
      this.backend.delete(BucketId.members, idKey(change.nodeId));
      this.markRemoved(change.nodeId);
      return { kind: 'removed', member: present as MemberInfo };
    }
    const { member, isPromotion } = contextOf(change);
    if (change.type === ConfChangeKind.updateNode) {
      // An update changes only the peer URLs, so a learner remains a learner.
      return { kind: 'updated', member: this.set({ ...(present as MemberInfo), peerUrls: member.peerUrls }) };
    }
    if (isPromotion) return { kind: 'promoted', member: this.set({ ...(present as MemberInfo), isLearner: false }) };
    return { kind: 'added', member: this.set(member) };
  }

  /** Sets the name and the client URLs that a member has published. It ignores those of any other id. */
  setAttributes(id: bigint, name: string, clientUrls: readonly string[]): void {
    const member = this.byId.get(id);
    if (member === undefined) {
      const fields = { 'updated-peer-id': memberIdText(id) };
      // A member with a higher limit of learners has added a learner that this member has refused.
      if (!this.removed.has(id)) this.logger.error('skipped attributes update of unknown member', fields);
      else this.logger.warn('skipped attributes update of removed member', fields);
      return;
    }
    this.set({ ...member, name, clientUrls: [...clientUrls] });
  }

  /** @param version such as `3.6.0` */
  setClusterVersion(version: string): void {
    this.clusterVersion = version;
    this.backend.put(BucketId.cluster, latin1ToBytes(versionKey), utf8ToBytes(version));
  }

  /** Enables a downgrade to the version, or disables it. */
  setDowngrade(isEnabled: boolean, version: string): void {
    const targetVersion = isEnabled ? version : '';
    this.downgradeInfo = { isEnabled, targetVersion };
    const text = `{"target-version":${jsonString(targetVersion)},"enabled":${isEnabled}}`;
    this.backend.put(BucketId.cluster, latin1ToBytes(downgradeKey), utf8ToBytes(text));
  }

  private checkAdd(change: MembershipChange, present: MemberInfo | undefined): MembershipRefusal | undefined {
    const { member, isPromotion } = contextOf(change);
    if (isPromotion) {
      if (present === undefined) return 'membership/id-not-found';
      return present.isLearner ? undefined : 'membership/not-learner';
    }
    if (present !== undefined) return 'membership/id-exists';
    if (this.isUrlTaken(member)) return 'membership/peer-url-exists';
    if (!member.isLearner) return undefined;
    const learners = this.members.length - this.voters.length;
    const learnersMax = followsDifference(this.clusterVersion, 'one-learner') ? 1 : this.learnersMax;
    return learners >= learnersMax ? 'membership/too-many-learners' : undefined;
  }

  /** Returns whether another member has one of the peer URLs. */
  private isUrlTaken(member: MemberInfo): boolean {
    for (const other of this.byId.values()) {
      if (other.id !== member.id && other.peerUrls.some((url) => member.peerUrls.includes(url))) return true;
    }
    return false;
  }

  private set(member: MemberInfo): MemberInfo {
    this.byId.set(member.id, member);
    this.sorted = undefined;
    this.backend.put(BucketId.members, idKey(member.id), encodeMember(member));
    return member;
  }

  private markRemoved(id: bigint): void {
    this.removed.add(id);
    this.backend.put(BucketId.membersRemoved, idKey(id), latin1ToBytes(removedMark));
  }

  private load(): void {
    this.byId.clear();
    this.removed.clear();
    this.sorted = undefined;
    this.forEachPair(BucketId.members, (id, value) => {
      const member = decodeMember(value);
      if (member.id !== id) throw invalidRecord(`member ${memberIdText(id)} is stored under another id`);
      this.byId.set(id, member);
    });
    this.forEachPair(BucketId.membersRemoved, (id) => this.removed.add(id));
    const version = this.backend.get(BucketId.cluster, latin1ToBytes(versionKey));
    this.clusterVersion = version === undefined ? undefined : utf8FromBytes(version);
    const downgrade = this.backend.get(BucketId.cluster, latin1ToBytes(downgradeKey));
    this.downgradeInfo = downgrade === undefined ? noDowngrade : downgradeFrom(utf8FromBytes(downgrade));
  }

  private forEachPair(
    bucket: typeof BucketId.members | typeof BucketId.membersRemoved,
    visit: (id: bigint, value: Uint8Array) => void,
  ): void {
    this.backend.range(bucket, new Uint8Array(1), undefined, Number.MAX_SAFE_INTEGER, (key, value) => {
      const id = memberIdFromText(latin1FromBytes(key));
      if (id === undefined) throw invalidRecord('a key of the stored membership is not a member id');
      visit(id, value);
      return true;
    });
  }
}

function idKey(id: bigint): Uint8Array {
  return latin1ToBytes(memberIdText(id));
}

function contextOf(change: MembershipChange): { readonly member: MemberInfo; readonly isPromotion: boolean } {
  const context = decodeMemberContext(change.context);
  assert(context.member.id === change.nodeId, 'the context of a conf change is about its node');
  return context;
}

function downgradeFrom(text: string): DowngradeInfo {
  let value: GoJsonValue;
  try {
    value = parseGoJson(text);
  } catch (cause) {
    throw invalidRecord('the stored downgrade is malformed', cause);
  }
  if (!(value instanceof Map)) return noDowngrade;
  const targetVersion = jsonField(value, 'target-version');
  const isEnabled = jsonField(value, 'enabled') === true;
  return isEnabled && typeof targetVersion === 'string' ? { isEnabled, targetVersion } : noDowngrade;
}
