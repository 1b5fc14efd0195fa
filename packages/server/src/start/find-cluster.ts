import type { Clock, Disk, Logger } from '@quorate/base';
import { hasLog } from '@quorate/recovery';
import type { Sha1 } from '@quorate/state-machine';
import type { MemberConfig } from '../config/config.ts';
import { inspectMemberDirectory } from '../membership/bootstrap/decide-opening.ts';
import { discoverByRegistry, discoverBySrv } from '../membership/discovery/discover-cluster.ts';
import { srvResolver } from './srv-resolver.ts';

interface Platform {
  readonly clock: Clock;
  readonly disk: Disk;
  readonly logger: Logger;
}

/** Tells whether the data directory already has a member. Only a new member needs discovery. */
export async function isMemberInitialized(platform: Platform, config: MemberConfig): Promise<boolean> {
  const state = await inspectMemberDirectory(platform, config);
  return state.kind === 'empty' ? state.join !== undefined : state.kind === 'incomplete' || hasLog(state);
}

/**
 * Returns the configuration with the initial cluster from SRV records, if the member uses them.
 * @throws CodedError config/start
 */
export async function findBySrvRecords(platform: Platform, config: MemberConfig): Promise<MemberConfig> {
  if (config.discovery.srvDomain === '' || (await isMemberInitialized(platform, config))) return config;
  return discoverBySrv({ logger: platform.logger, resolver: srvResolver }, config);
}

/**
 * Returns the configuration with the initial cluster from a discovery cluster, if the member uses one. Waits until all
 * members have registered.
 * @throws CodedError discovery/refused
 */
export async function findByRegistry(platform: Platform, sha1: Sha1, config: MemberConfig): Promise<MemberConfig> {
  const { v3 } = config.discovery;
  if (v3.endpoints.length === 0 || (await isMemberInitialized(platform, config))) return config;
  // Few members use this, and loading the client would delay the start of the others.
  const { ClientRegistry } = await import('./client-registry.ts');
  const registry = await ClientRegistry.open(v3);
  try {
    return await discoverByRegistry({ ...platform, sha1, registry }, config);
  } finally {
    await registry.close();
  }
}
