import { mayBeSameHistory } from '@quorate/api';
import { CodedError } from '@quorate/base';
import type { Position } from '../format/segment.ts';
import type { ClusterHead, ClusterReads, MemberStatus } from './cluster-reads.ts';
import type { Scope } from './scope.ts';
import { timelineEnd } from './timeline-end.ts';

/** A proxy may pass the call to a member that lags, so the raft index is read again before it counts as too low. */
const indexReadsMax = 3;
const indexPauseMs = 100;

/** What a timeline knows of its cluster. */
export interface KnownHistory {
  readonly clusterId: string;
  readonly instance: string | undefined;
  readonly position: Position;
  /** The last revision that the cluster is known to have had. */
  readonly revision: number;
}

/** A timeline without any change has none to compare, so only the instance id proves it. */
export const isEmptyHistory = (known: KnownHistory, instance: string | undefined): boolean =>
  known.position.revision === 1 && instance !== undefined && instance === known.instance;

/** @throws CodedError backup/corrupt */
export function requireSoundMember(member: string, corrupt: readonly string[]): void {
  if (corrupt.includes('0'))
    throw new CodedError('backup/corrupt', 'a CORRUPT alarm does not say which member differs');
  if (corrupt.includes(member)) throw new CodedError('backup/corrupt', `member ${member} has a CORRUPT alarm`);
}

/**
 * Rejects a proxy with a namespace, because snapshots would have the whole keys, and the changes would lack the prefix.
 * @returns whether the endpoint is a proxy @throws CodedError backup/target
 */
export async function checkEndpoint(reads: ClusterReads): Promise<boolean> {
  const kind = await reads.endpointKind();
  if (kind !== 'namespace') return kind === 'proxy';
  const remedy = 'give the members, or a proxy without --namespace, as --endpoints';
  throw new CodedError('backup/target', `the endpoint is a proxy that shows only a namespace; ${remedy}`);
}

interface CheckDeps {
  readonly reads: ClusterReads;
  readonly scope: Scope;
  readonly known: () => KnownHistory;
  /** Receives each status of a member that has the right ids. */
  readonly onStatus?: (status: MemberStatus) => void;
}

/**
 * Compares the ids, the revision, the term and the raft index of the cluster with those that a timeline has saved. Its
 * methods throw a CodedError backup/timeline-end or backup/corrupt, and those of the client.
 */
export class ClusterCheck {
  /** The revision of the cluster at the last check. */
  headRevision = 0;
  isProxy = false;
  private readonly deps: CheckDeps;
  private member: string | undefined;
  private status: MemberStatus | undefined;

  constructor(deps: CheckDeps) {
    this.deps = deps;
  }

  async checkHead(): Promise<ClusterHead> {
    const { clusterId, position, revision } = this.deps.known();
    const head = await this.deps.reads.head();
    if (head.clusterId !== clusterId) throw timelineEnd('other');
    this.member = head.member;
    this.checkMember();
    if (head.revision < revision || head.raftTerm < position.raftTerm) throw timelineEnd('restored');
    this.headRevision = head.revision;
    return head;
  }

  async checkStatus(): Promise<MemberStatus> {
    const status = await this.deps.reads.status();
    if (!mayBeSameHistory({ instance: this.deps.known().instance }, { instance: status.instance })) {
      const { clusterId } = await this.deps.reads.head();
      throw timelineEnd(clusterId === this.deps.known().clusterId ? 'restored' : 'other');
    }
    this.status = status;
    this.checkMember();
    return status;
  }

  /**
   * Makes all checks. A restore begins a new raft log, which shows it even if the cluster has repeated the last saved
   * change.
   */
  async checkAll(): Promise<MemberStatus> {
    this.isProxy = await checkEndpoint(this.deps.reads);
    // The alarms come first, because a corrupt member may look restored.
    await this.checkStatus();
    const { revision } = await this.checkHead();
    const { indexLead = -Infinity } = this.deps.known().position;
    for (let reads = 1; ; reads++) {
      const status = await this.checkStatus();
      if (status.raftIndex - revision >= indexLead) return status;
      if (reads === indexReadsMax) throw timelineEnd('restored');
      await this.deps.scope.for(indexPauseMs);
    }
  }

  private checkMember(): void {
    const { member, status } = this;
    if (member === undefined || status === undefined) return;
    this.deps.onStatus?.(status);
    requireSoundMember(member, status.corrupt);
  }
}
