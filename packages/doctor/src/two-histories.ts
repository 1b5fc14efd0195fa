/* Tells two histories of one cluster from unrelated clusters, for the doctor and for `endpoint health`. */
import { type etcdserverpb, type History, mayBeSameHistory, relateHistories } from '@quorate/api';
import { endpointAddress, isLoopbackUrl } from '@quorate/text-formats';

/** What an endpoint has told about itself and its cluster. */
export interface EndpointFacts {
  readonly endpoint: string;
  readonly history: History;
  readonly memberId?: bigint | undefined;
  readonly members: readonly Pick<etcdserverpb.Member, 'id' | 'name' | 'peerUrls' | 'clientUrls'>[];
  /** The member is connected to these peers. */
  readonly connected?: readonly bigint[] | undefined;
  /** Members with these histories take the member for one of their peers. */
  readonly callers?: readonly History[] | undefined;
}

export const isSameAddress = (a: string, b: string): boolean => (endpointAddress(a) ?? a) === (endpointAddress(b) ?? b);

/**
 * Returns the facts that do not depend on how far a member has caught up. A member that joins has an empty descent
 * until it gets the database, so only a member with an instance id shows that its cluster was never restored.
 */
export const settledHistory = ({ clusterId, instance, descent }: History): History => ({
  clusterId,
  instance,
  descent: instance === undefined && descent?.length === 0 ? undefined : descent,
});

/** Groups items that may have one history. An item that fits several groups joins the largest group. */
export function groupByHistory<Item extends { readonly history: History }>(items: readonly Item[]): Item[][] {
  const factsOf = ({ history }: Item) => Object.values(history).filter((fact) => fact !== undefined).length;
  const groups: Item[][] = [];
  for (const item of items.toSorted((a, b) => factsOf(b) - factsOf(a))) {
    const fitting = groups.filter((group) => group.every(({ history }) => mayBeSameHistory(history, item.history)));
    const [largest] = fitting.sort((a, b) => b.length - a.length);
    if (largest === undefined) groups.push([item]);
    else largest.push(item);
  }
  const byPosition = (a: Item, b: Item) => items.indexOf(a) - items.indexOf(b);
  return groups.map((group) => group.sort(byPosition)).sort(([a], [b]) => byPosition(a as Item, b as Item));
}

/** Combines the facts about one history. */
export const combinedHistory = (group: readonly { readonly history: History }[]): History =>
  group.reduce<History>(
    (known, { history }) => ({
      clusterId: known.clusterId ?? history.clusterId,
      instance: known.instance ?? history.instance,
      descent: known.descent ?? history.descent,
    }),
    {},
  );

export const isOtherCluster = (one: History, other: History): boolean =>
  !mayBeSameHistory({ clusterId: one.clusterId }, { clusterId: other.clusterId });

/** A restore of a snapshot file names no source. Without the descent of the source, only a named source counts. */
export const isRestoredFrom = (restored: History, source: History): boolean =>
  relateHistories(restored, { ...source, descent: undefined }).restored === 'first';

/** Tells whether the records show two histories of one cluster. */
export const areRivals = (one: History, other: History): boolean =>
  isOtherCluster(one, other) ? isRestoredFrom(one, other) || isRestoredFrom(other, one) : !mayBeSameHistory(one, other);

const isStandalone = ({ members: [own, other] }: EndpointFacts): boolean =>
  other === undefined && own?.peerUrls.every(isLoopbackUrl) === true;

/** Tells whether two groups of {@link groupByHistory} are two histories of one cluster. */
export function areTwoHistories(one: readonly EndpointFacts[], other: readonly EndpointFacts[]): boolean {
  const [first, second] = [combinedHistory(one), combinedHistory(other)];
  // All single members with the default peer URL have one cluster id.
  const areStandalone = [...one, ...other].every(isStandalone);
  return (
    (areStandalone ? isRestoredFrom(first, second) || isRestoredFrom(second, first) : areRivals(first, second)) ||
    other.some((facts) => hasAddressOfMember(facts, one)) ||
    one.some((facts) => hasAddressOfMember(facts, other))
  );
}

/** Tells whether an endpoint has the address of a member that a cluster with another history misses. */
function hasAddressOfMember(facts: EndpointFacts, cluster: readonly EndpointFacts[]): boolean {
  if (facts.callers?.some((caller) => mayBeSameHistory(caller, combinedHistory(cluster)))) return true;
  const running = cluster.flatMap(({ memberId, connected = [] }) => [memberId, ...connected]);
  const ownPeerUrls = facts.members.find(({ id }) => id === facts.memberId)?.peerUrls ?? [];
  return (
    cluster
      .flatMap(({ members }) => members)
      // A gRPC proxy lists itself, without an id.
      .filter(({ id }) => id !== 0n && !running.includes(id))
      .some(({ clientUrls, peerUrls }) => {
        // A loopback URL leads to the machine of the caller, where any other cluster may run.
        const isCertain = (url: string) => !isLoopbackUrl(url) || peerUrls.some((one) => ownPeerUrls.includes(one));
        return clientUrls.some((url) => isSameAddress(url, facts.endpoint) && isCertain(url));
      })
  );
}
