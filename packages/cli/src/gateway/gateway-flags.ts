import { readCommandLine, treeOf } from '../command-flags.ts';
import { flag } from '../command-line/flag.ts';
import type { DiscoveryOptions } from '../discover-servers.ts';

export interface GatewayConfig extends DiscoveryOptions {
  readonly listenAddress: string;
  readonly endpoints: readonly string[];
  readonly retryDelayMs: number;
}

export const tree = treeOf({
  name: 'gateway',
  purpose: 'Forwards TCP connections to the members of a cluster',
  flags: [
    flag('discovery-srv', 'string', 'DNS domain whose SRV records name the servers'),
    flag('discovery-srv-name', 'string', 'suffix of the service names in the SRV records'),
    flag('endpoints', 'strings', 'comma separated addresses of the servers', { default: '127.0.0.1:2379' }),
    flag('insecure-discovery', 'bool', 'accepts SRV records of servers without TLS'),
    flag('listen-addr', 'string', 'listen address', { default: '127.0.0.1:23790' }),
    flag('retry-delay', 'duration', 'pause before a server that failed is tried again', { default: '1m0s' }),
    flag(
      'trusted-ca-file',
      'string',
      'file with the CA certificates that verify the servers that --discovery-srv finds',
    ),
  ],
});

/** Reads the command line after `quorate gateway`. A flag with a list may be repeated. @throws CommandUsageError */
export function readGatewayFlags(args: readonly string[]): GatewayConfig | { readonly text: string } {
  const read = readCommandLine(tree, args);
  if ('text' in read) return read;
  const { values } = read;
  return {
    listenAddress: values.text('listen-addr'),
    endpoints: values.list('endpoints').filter((endpoint) => endpoint !== ''),
    discoveryDomain: values.text('discovery-srv'),
    discoverySuffix: values.text('discovery-srv-name'),
    acceptsInsecure: values.isOn('insecure-discovery'),
    trustedCaFile: values.text('trusted-ca-file'),
    retryDelayMs: values.durationMs('retry-delay'),
  };
}
