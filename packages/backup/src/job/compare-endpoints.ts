import type { JobClient } from './contract.ts';

const timeoutMs = 5_000;

/**
 * Asks each endpoint for its cluster id. An address that another cluster has taken over would otherwise keep the job for ever.
 * @throws Error if the endpoints that respond belong to several clusters
 */
export async function compareEndpoints({ endpoints = [], maintenance }: JobClient, signal: AbortSignal): Promise<void> {
  if (maintenance === undefined || endpoints.length < 2) return;
  const ask = (endpoint: string) =>
    maintenance.status({ endpoint, timeoutMs, signal }).then(
      ({ clusterId }) => [{ endpoint, clusterId }],
      () => [],
    );
  const found = (await Promise.all(endpoints.map(ask))).flat();
  if (found.every(({ clusterId }) => clusterId === found[0]?.clusterId)) return;
  const ids = found.map(({ endpoint, clusterId }) => `${endpoint} has the cluster id ${clusterId.toString(16)}`);
  throw new Error(`${ids.join(', ')}; give only the members of one cluster as --endpoints`);
}
