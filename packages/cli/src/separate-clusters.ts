import { instanceStatus, services } from '@quorate/api';
import type { Client } from '@quorate/client';
import { callPolicies } from '@quorate/client';
import { listed, printable } from '@quorate/text-formats';

const { MemberList } = services.Cluster.methods;

/** Describes the cluster behind an endpoint. A field is undefined if the endpoint does not tell it. */
export interface ClusterIdentity {
  /** The endpoint or its member, as the user knows it. */
  readonly name: string;
  readonly clusterId?: bigint | undefined;
  readonly instance?: string | undefined;
  /** The name and client URLs of the only member. They tell apart clusters of etcd that began with equal flags. */
  readonly onlyMember?: string | undefined;
}

/** Asks the only endpoint of a client about its cluster. The calls need no leader, and may fail. */
export async function readIdentity(name: string, client: Client, timeoutMs: number): Promise<ClusterIdentity> {
  const options = { timeoutMs, policy: callPolicies.localRead };
  const [status, list] = await Promise.all([
    client.call(instanceStatus, {}, options).catch(() => undefined),
    client.call(MemberList, { linearizable: false }, options).catch(() => undefined),
  ]);
  const [first, second] = list?.members ?? [];
  // A gRPC proxy lists itself, without an id.
  const isAlone = first !== undefined && second === undefined && first.id !== 0n && first.id === list?.header?.memberId;
  return {
    name,
    clusterId: status?.header?.clusterId || list?.header?.clusterId || undefined,
    instance: status?.instance || undefined,
    onlyMember: isAlone ? `${first.name} ${first.clientUrls}` : undefined,
  };
}

/** Returns a warning if the endpoints belong to more than one cluster. It names each endpoint that shows this. */
export function separateClusters(identities: readonly ClusterIdentity[]): string | undefined {
  const [groups = []] = (['clusterId', 'instance', 'onlyMember'] as const)
    .map((field) => {
      const known = identities.filter((identity) => identity[field] !== undefined);
      return [...Map.groupBy(known, (identity) => identity[field]).values()];
    })
    .sort((a, b) => b.length - a.length);
  if (groups.length < 2) return undefined;
  const names = groups.map((group) => `(${group.map(({ name }) => printable(name)).join(', ')})`);
  return `${listed(names)} are ${groups.length} separate clusters, which share no keys. See docs/recovery.md#separate-clusters.`;
}
