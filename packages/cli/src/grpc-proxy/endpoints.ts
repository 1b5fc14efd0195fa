import { etcdserverpb, services } from '@quorate/api';
import { type Clock, type Logger, PeriodicTask } from '@quorate/base';
import type { EndpointPool } from '@quorate/proxy';
import { endpointAddress } from '@quorate/text-formats';
import { discoverServers } from '../discover-servers.ts';
import type { ProxyConfig } from './proxy-flags.ts';

const { MemberListRequest, MemberListResponse } = etcdserverpb;
const listTimeoutMs = 5_000;

/** Returns the servers of the SRV records, or else those of the flags. @throws DiscoveryError */
export async function findEndpoints(config: ProxyConfig, logger: Logger): Promise<readonly string[]> {
  const found = await discoverServers(logger, { ...config, trustedCaFile: config.caFile });
  return found.length === 0 ? config.endpoints : found.map(({ host, port }) => `${host}:${port}`);
}

/** Updates the endpoints from the member list at each interval. Returns undefined if the interval is 0. */
export function syncEndpoints(
  clock: Clock,
  upstream: EndpointPool,
  logger: Logger,
  intervalMs: number,
): PeriodicTask | undefined {
  if (intervalMs === 0) return undefined;
  const task = new PeriodicTask(clock, intervalMs, () => readMemberList(upstream, logger));
  task.start();
  return task;
}

function readMemberList(upstream: EndpointPool, logger: Logger): Promise<void> {
  const request = MemberListRequest.encode(MemberListRequest.create());
  const options = { metadata: [], timeoutMs: listTimeoutMs };
  return new Promise((resolve) => {
    upstream.unary(services.Cluster.methods.MemberList.path, request, options, (_code, message, response) => {
      if (response === null) logger.warn('Auto sync endpoints failed.', { error: message });
      else setEndpoints(upstream, logger, MemberListResponse.decode(response).members);
      resolve();
    });
  });
}

function setEndpoints(upstream: EndpointPool, logger: Logger, members: readonly etcdserverpb.Member[]): void {
  const before = upstream.endpoints;
  const serving = members.filter(({ isLearner }) => !isLearner);
  upstream.setEndpoints(serving.flatMap(({ clientUrls }) => clientUrls.flatMap((url) => endpointAddress(url) ?? [])));
  const { endpoints } = upstream;
  const isChanged = endpoints.length !== before.length || endpoints.some((endpoint) => !before.includes(endpoint));
  // Operators and etcd's tests wait for the address of a new member in the log.
  if (isChanged) logger.info('set etcd endpoints by autoSync', { endpoints });
}
