import { CodedError, type Logger } from '@quorate/base';
import { sharedResolver } from '@quorate/base/node';
import { canonicalAddress, endpointAddress, endpointProblem } from '@quorate/text-formats';
import { discoverServers } from '../discover-servers.ts';
import type { Endpoint } from './endpoint-picker.ts';
import type { GatewayConfig } from './gateway-flags.ts';

/** The gateway cannot start. The message is printed. */
export class GatewayError extends CodedError {}

/** Returns the host and the port of an address, or undefined if the address is malformed. */
export function splitAddress(address: string): { readonly host: string; readonly port: number } | undefined {
  const match = /^(?:\[([^\]]*)\]|([^:]*)):(\d*)$/.exec(address);
  return match ? { host: match[1] ?? match[2] ?? '', port: Number(match[3]) } : undefined;
}

/** Returns the servers of the SRV records, or else those of the flags. @throws GatewayError, DiscoveryError */
export async function findEndpoints(logger: Logger, config: GatewayConfig): Promise<readonly Endpoint[]> {
  if (config.trustedCaFile !== '' && (config.discoveryDomain === '' || config.acceptsInsecure)) {
    const problem = '--trusted-ca-file needs --discovery-srv without --insecure-discovery, and verifies only servers';
    throw new GatewayError('gateway/trust', `${problem}: to verify clients, set it on the members`);
  }
  const found = await discoverServers(logger, config);
  if (found.length > 0) return found;
  const endpoints = config.endpoints.map((given) => {
    const address = splitAddress(endpointAddress(given) ?? '');
    if (address === undefined) {
      const message = `error parsing endpoint ${JSON.stringify(given)}\n${endpointProblem(given)}`;
      throw new GatewayError('gateway/endpoint', message);
    }
    return { ...address, priority: 0, weight: 0 };
  });
  if (endpoints.length === 0) throw new GatewayError('gateway/endpoint', 'no endpoints found');
  return endpoints;
}

/** A gateway must not forward to its own address, because that would never end. @throws GatewayError */
export async function refuseSelfForwarding(listenAddress: string, endpoints: readonly Endpoint[]): Promise<void> {
  const own = splitAddress(listenAddress);
  if (own === undefined)
    throw new GatewayError('listen/address', `failed to validate listen address: ${listenAddress}`);
  const listening = await addressesOf(own.host, 'failed to resolve listen host');
  for (const { host, port } of endpoints) {
    const addresses = await addressesOf(host, 'failed to resolve endpoint host');
    const same = port === own.port ? addresses.find((address) => listening.includes(address)) : undefined;
    if (same === undefined) continue;
    throw new GatewayError(
      'gateway/loop',
      `SRV or endpoint (${host}:${port}->${same}:${port}) should not resolve to the gateway listen addr (${listenAddress})`,
    );
  }
}

async function addressesOf(host: string, problem: string): Promise<string[]> {
  try {
    return (await sharedResolver.forward(host)).map(canonicalAddress);
  } catch {
    throw new GatewayError('gateway/host', `${problem}: ${host}`);
  }
}
