import type { JobClient } from './contract.ts';
import type { Scope } from './scope.ts';

const timeoutMs = 5_000;
const remedy = 'give only the members of one cluster as --endpoints';

/**
 * Asks each endpoint for its cluster id and its leader. An address that another cluster has taken over would otherwise
 * keep the job for ever. A cluster that `--force-new-cluster` has split has one id, but two leaders.
 * @param settleMs the time in which all members learn the result of an election
 * @throws Error if the endpoints that respond belong to several clusters
 */
export async function compareEndpoints(client: JobClient, scope: Scope, settleMs: number): Promise<void> {
  const describe = async (field: 'clusterId' | 'leaderId', name: string) => {
    const found = (await statusesOf(client, scope)).filter((status) => status[field] !== 0n);
    if (found.every((status) => status[field] === found[0]?.[field])) return undefined;
    return found.map((status) => `${status.endpoint} has the ${name} ${status[field].toString(16)}`).join(', ');
  };
  const clusters = await describe('clusterId', 'cluster id');
  if (clusters !== undefined) throw new Error(`${clusters}; ${remedy}`);
  const leaders = await describe('leaderId', 'leader');
  if (leaders === undefined) return;
  await scope.for(settleMs);
  if (leaders === (await describe('leaderId', 'leader'))) throw new Error(`${leaders}; ${remedy}`);
}

async function statusesOf({ endpoints = [], maintenance }: JobClient, { signal }: Scope) {
  if (maintenance === undefined || endpoints.length < 2) return [];
  const ask = (endpoint: string) =>
    maintenance.status({ endpoint, timeoutMs, signal }).then(
      ({ clusterId, leaderId }) => [{ endpoint, clusterId, leaderId }],
      () => [],
    );
  return (await Promise.all(endpoints.map(ask))).flat();
}
