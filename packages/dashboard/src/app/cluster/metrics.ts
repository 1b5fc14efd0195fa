import { parseMetrics } from '@quorate/base';

/** Returns the text of `/metrics`. @param endpoint see `CallOptions` */
export async function fetchMetrics(endpoint?: number, signal: AbortSignal | null = null): Promise<string> {
  const response = await fetch(`../metrics${endpoint === undefined ? '' : `?endpoint=${endpoint}`}`, {
    cache: 'no-store',
    signal,
  });
  if (!response.ok) throw new Error(`HTTP status ${response.status}`);
  return response.text();
}

/**
 * Returns the hexadecimal ids of a member and of its connected peers, or undefined if these are not the metrics of a
 * member.
 */
export function connectedMembers(text: string): ReadonlySet<string> | undefined {
  const metrics = parseMetrics(text, new Set(['etcd_server_id', 'etcd_network_active_peers']));
  const own = metrics.get('etcd_server_id')?.[0]?.labels.server_id;
  if (own === undefined) return undefined;
  const peers = (metrics.get('etcd_network_active_peers') ?? []).filter(({ value }) => value > 0);
  return new Set([own, ...peers.map(({ labels }) => labels.Remote ?? '')]);
}
