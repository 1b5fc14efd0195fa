import { parseDurationMs } from '@quorate/text-formats';
import { readCommandLine, treeOf } from '../command-flags.ts';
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
    { name: 'discovery-srv', kind: 'string', default: '', meaning: 'DNS domain whose SRV records name the servers' },
    {
      name: 'discovery-srv-name',
      kind: 'string',
      default: '',
      meaning: 'suffix of the service names in the SRV records',
    },
    {
      name: 'endpoints',
      kind: 'strings',
      default: '127.0.0.1:2379',
      meaning: 'comma separated addresses of the servers',
    },
    {
      name: 'insecure-discovery',
      kind: 'bool',
      default: 'false',
      meaning: 'accepts SRV records of servers without TLS',
    },
    { name: 'listen-addr', kind: 'string', default: '127.0.0.1:23790', meaning: 'listen address' },
    {
      name: 'retry-delay',
      kind: 'duration',
      default: '1m0s',
      meaning: 'pause before a server that failed is tried again',
    },
    {
      name: 'trusted-ca-file',
      kind: 'string',
      default: '',
      meaning: 'file with the CA certificates that verify the servers that --discovery-srv finds',
    },
  ],
});

/** Reads the command line after `quorate gateway`. A flag with a list may be repeated. @throws CommandUsageError */
export function readGatewayFlags(args: readonly string[]): GatewayConfig | { readonly text: string } {
  const read = readCommandLine(tree, args);
  if ('text' in read) return read;
  const text = (name: string) => read.values.get(name) ?? '';
  return {
    listenAddress: text('listen-addr'),
    endpoints: text('endpoints')
      .split(',')
      .filter((endpoint) => endpoint !== ''),
    discoveryDomain: text('discovery-srv'),
    discoverySuffix: text('discovery-srv-name'),
    acceptsInsecure: text('insecure-discovery') === 'true',
    trustedCaFile: text('trusted-ca-file'),
    retryDelayMs: parseDurationMs(text('retry-delay')) as number,
  };
}
