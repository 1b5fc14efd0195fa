import { type Clock, CodedError, type Logger } from '@quorate/base';
import { makeBootstrap, type Sha1 } from '@quorate/state-machine';
import { type MemberConfig, parseInitialCluster } from '../../config/config.ts';
import { joinByRegistry, type Registry } from './registry-cluster.ts';
import { findSrvCluster, type SrvResolver } from './srv-cluster.ts';

/**
 * Returns the configuration with the initial cluster from the DNS SRV records of its domain.
 * @throws CodedError config/start
 */
export async function discoverBySrv(
  deps: { readonly logger: Logger; readonly resolver: SrvResolver },
  config: MemberConfig,
): Promise<MemberConfig> {
  const { name, advertisePeerUrls, discovery, peerTls } = config;
  const { srvDomain: domain, srvServiceName: serviceName } = discovery;
  const text = await findSrvCluster(deps, { domain, serviceName, name, advertisePeerUrls });
  const initialCluster = readCluster(text);
  if (!initialCluster.has(name)) {
    const problem = `cannot find local etcd member ${JSON.stringify(name)} in SRV records`;
    throw new CodedError('config/start', `error setting up initial cluster: ${problem}`);
  }
  // The system's certificate authorities sign certificates for many domains, so the members' certificates must be valid
  // for this one.
  const isOfDomain = text.includes('https://') && peerTls.trustedCaFile === '';
  return { ...config, initialCluster, ...(isOfDomain ? { peerTls: { ...peerTls, serverName: domain } } : {}) };
}

export interface RegistryDiscoveryDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly sha1: Sha1;
  readonly registry: Registry;
}

/**
 * Returns the configuration with the initial cluster that has registered at the discovery service.
 * @throws CodedError discovery/refused, config/start
 */
export async function discoverByRegistry(deps: RegistryDiscoveryDeps, config: MemberConfig): Promise<MemberConfig> {
  const { name, discovery, advertisePeerUrls } = config;
  // The discovery token also serves as the cluster token, from which the ids are derived.
  const { token } = discovery.v3;
  const peerUrls = advertisePeerUrls.map(({ href }) => href);
  if (config.initialClusterState === 'existing') {
    return { ...config, initialCluster: new Map([[name, peerUrls]]), initialClusterToken: token };
  }
  const [own] = makeBootstrap(deps.sha1, [{ name, peerUrls }], token).members;
  const self = peerUrls.map((url) => `${name}=${url}`).join(',');
  const text = await joinByRegistry(deps, { token, memberId: own?.id ?? 0n, self });
  return { ...config, initialCluster: readCluster(text), initialClusterToken: token };
}

function readCluster(text: string): ReadonlyMap<string, readonly string[]> {
  try {
    return parseInitialCluster(text);
  } catch (error) {
    throw new CodedError('config/start', `error setting up initial cluster: ${(error as Error).message}`, {
      reason: 'config/url',
    });
  }
}
