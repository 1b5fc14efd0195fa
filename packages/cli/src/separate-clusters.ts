import { historyOf, instanceStatus, mayBeSameHistory, services } from '@quorate/api';
import type { Client } from '@quorate/client';
import { callPolicies } from '@quorate/client';
import { areTwoHistories, type EndpointFacts, groupByHistory, settledHistory } from '@quorate/doctor';
import { listed, printable } from '@quorate/text-formats';

const { MemberList } = services.Cluster.methods;

/**
 * Asks the only endpoint of a client about its cluster. The calls need no leader, and may fail.
 * @param endpoint the endpoint or its member, as the user knows it
 */
export async function readIdentity(endpoint: string, client: Client, timeoutMs: number): Promise<EndpointFacts> {
  const options = { timeoutMs, policy: callPolicies.localRead };
  const [status, list] = await Promise.all([
    client.call(instanceStatus, {}, options).catch(() => undefined),
    client.call(MemberList, { linearizable: false }, options).catch(() => undefined),
  ]);
  const header = status?.header?.clusterId ? status.header : list?.header;
  // A gRPC proxy lists itself, without any id.
  const clusterId = header?.clusterId ? header.clusterId.toString(16) : undefined;
  return {
    endpoint,
    history: settledHistory({ ...(status && historyOf(status)), clusterId }),
    memberId: list?.header?.memberId || header?.memberId,
    members: list?.members ?? [],
  };
}

/**
 * Returns the name and the client URLs of an only member. They tell apart clusters of etcd that began with equal flags.
 */
function onlyMemberOf({ members: [first, second], memberId }: EndpointFacts): string | undefined {
  const isAlone = first !== undefined && second === undefined && first.id !== 0n && first.id === memberId;
  return isAlone ? `${first.name} ${first.clientUrls}` : undefined;
}

/** Leaves out the endpoints that may belong to more than one group. */
function historyGroups(all: readonly EndpointFacts[]): EndpointFacts[][] {
  const groups = groupByHistory(all);
  const fits = (one: EndpointFacts, group: readonly EndpointFacts[]) =>
    group.every(({ history }) => mayBeSameHistory(history, one.history));
  return groups.map((group) => group.filter((one) => !groups.some((other) => other !== group && fits(one, other))));
}

const groupsText = (groups: readonly (readonly EndpointFacts[])[]): string =>
  listed(groups.map((group) => `(${group.map(({ endpoint }) => printable(endpoint)).join(', ')})`));

/** Returns a warning if the endpoints belong to more than one cluster. It names each endpoint that shows this. */
export function separateClusters(all: readonly EndpointFacts[]): string | undefined {
  const byOnlyMember = Map.groupBy(all.filter(onlyMemberOf), onlyMemberOf).values().toArray();
  const [groups = []] = [historyGroups(all), byOnlyMember].sort((a, b) => b.length - a.length);
  if (groups.length < 2) return undefined;
  return `${groupsText(groups)} are ${groups.length} separate clusters, which share no keys. See docs/recovery.md#separate-clusters.`;
}

/** Returns an error if the endpoints certainly serve more than one history of the same cluster. */
export function twoHistories(all: readonly EndpointFacts[]): string | undefined {
  const groups = historyGroups(all);
  const rivals = groups.filter((one) => groups.some((other) => other !== one && areTwoHistories(one, other)));
  if (rivals.length === 0) return undefined;
  return `${groupsText(rivals)} have different histories of one cluster. Run "quorate ctl doctor" with these endpoints, and see docs/recovery.md#two-histories.`;
}
