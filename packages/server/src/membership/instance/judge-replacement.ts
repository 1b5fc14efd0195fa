import { type ContentComparison, type History, likelyKinship, type MemberInfo, relateHistories } from '@quorate/api';
import { type Cluster, hasServed, memberIdFromText } from '@quorate/state-machine';
import {
  type FormerCluster,
  historyOfMember,
  type Instance,
  isBeginning,
  type RecordSample,
  type Successor,
} from '@quorate/storage';
import type { Introduction } from './instance-protocol.ts';

/** What a member knows about itself. */
export interface OwnView {
  readonly memberId: bigint;
  readonly name: string;
  /** The advertised peer URLs. */
  readonly peerUrls: readonly string[];
  readonly instance: Instance;
  readonly history: History;
  readonly cluster: Pick<Cluster, 'members' | 'member' | 'isRemoved'>;
  readonly compareSamples: (samples: readonly RecordSample[]) => ContentComparison;
  /** The log has requests that the member has not applied. The cluster may have acknowledged them. */
  readonly hasPendingRequests: boolean;
}

/** Returns the sender's cluster if a recovery has begun that cluster in place of the cluster of this member. */
export function findRecovered(own: OwnView, sender: Introduction): Successor | undefined {
  const { replaced, peerUrl } = sender;
  if (replaced === undefined || peerUrl === undefined) return undefined;
  if (own.instance.id !== undefined && own.instance.id === sender.instance.id) return undefined;
  // A cluster at other addresses may have a copy of the replaced data, as the original of a clone has.
  const listsSender = own.cluster.members.some(({ id, peerUrls }) => id !== own.memberId && peerUrls.includes(peerUrl));
  if (!listsSender && !own.peerUrls.some((url) => replaced.peerUrls.includes(url))) return undefined;
  if (!replaced.clusters.some((former) => isOwnCluster(own, former, listsSender))) return undefined;
  const history = historyOfMember(sender);
  const isKept = !own.hasPendingRequests && likelyKinship(relateHistories(own.history, history)) === 'continued';
  return { cause: 'recovery', peerUrl, history: { ...history, revision: undefined }, lacksWrites: !isKept };
}

function isOwnCluster(own: OwnView, former: FormerCluster, listsSender: boolean): boolean {
  const { instance, history, cluster } = own;
  const contents = own.compareSamples(former.samples ?? []);
  const relation = relateHistories(former.history, { ...history, descent: history.descent?.slice(-1) }, contents);
  if (relation.kind === 'diverged' || relation.restored !== undefined) return false;
  if (instance.id !== undefined && instance.id === former.history.instance) return true;
  // The ids of members are hashes of flags, so a later cluster at the same addresses has them too. Common records speak
  // against that. So does a sender that occupies the address of a member.
  if (isBeginning(instance) || instance.origin === 'joined') return false;
  if (likelyKinship(relation) === undefined && !listsSender) return false;
  const ids = former.memberIds.map((text) => memberIdFromText(text) ?? 0n);
  return ids.length > 1 && ids.every((id) => cluster.member(id) !== undefined || cluster.isRemoved(id));
}

/** Tells whether the member list of another cluster shows that this member has served there. */
export function hasServedThere(own: OwnView, clusterId: bigint, members: readonly MemberInfo[]): boolean {
  const hasOwnId = ({ id }: MemberInfo) => id === own.memberId && clusterId.toString(16) === own.history.clusterId;
  // A member gets another id when it is replaced or restored.
  const hasOwnPlace = ({ name, peerUrls }: MemberInfo) =>
    name === own.name && peerUrls.some((url) => own.peerUrls.includes(url));
  return members.some((member) => hasServed(member) && (hasOwnId(member) || hasOwnPlace(member)));
}
