import { hostname } from 'node:os';
import { endpointAddress, endpointProblem, parseDurationMs } from '@quorate/text-formats';
import { noTls, type TlsSettings } from '@quorate/tls';
import { readCommandLine, treeOf } from '../command-flags.ts';
import type { Flag } from '../command-line/flag.ts';

interface ProxyFlag extends Flag {
  /** The reason why this flag must not be set. */
  readonly refused?: string;
}

const flags: readonly ProxyFlag[] = [
  { name: 'listen-addr', kind: 'string', default: '127.0.0.1:23790', meaning: 'Address to listen on, host:port' },
  { name: 'endpoints', kind: 'strings', default: '127.0.0.1:2379', meaning: 'The servers behind the proxy' },
  {
    name: 'endpoints-auto-sync-interval',
    kind: 'duration',
    default: '0s',
    meaning: 'How often the servers are looked up in the member list; 0 turns this off',
  },
  { name: 'discovery-srv', kind: 'string', default: '', meaning: 'Domain whose SRV records name the servers' },
  {
    name: 'discovery-srv-name',
    kind: 'string',
    default: '',
    meaning: 'Suffix of the service names in the SRV records',
  },
  { name: 'insecure-discovery', kind: 'bool', default: 'false', meaning: 'Accepts SRV records of servers without TLS' },
  {
    name: 'metrics-addr',
    kind: 'strings',
    default: '',
    meaning: 'Additional URLs that serve metrics and health checks',
  },
  {
    name: 'advertise-client-url',
    kind: 'string',
    default: '127.0.0.1:23790',
    meaning: 'Address at which clients reach the proxy, host:port',
  },
  {
    name: 'resolver-prefix',
    kind: 'string',
    default: '',
    meaning: 'Key prefix under which the proxy registers its address',
  },
  {
    name: 'resolver-ttl',
    kind: 'int',
    default: '0',
    meaning: 'Seconds after which the registration of a stopped proxy expires',
  },
  { name: 'namespace', kind: 'string', default: '', meaning: 'Prefix that the proxy adds to all keys of its clients' },
  {
    name: 'data-dir',
    kind: 'string',
    default: 'default.proxy',
    meaning: 'Directory for the certificate that --auto-tls generates',
  },
  { name: 'max-send-bytes', kind: 'int', default: '1572864', meaning: 'Largest request to the servers' },
  { name: 'max-recv-bytes', kind: 'int', default: '2147483647', meaning: 'Largest response of the servers' },
  {
    name: 'max-concurrent-streams',
    kind: 'uint32',
    default: '4294967295',
    meaning: 'Limit of streams for each client connection',
  },
  {
    name: 'dial-keepalive-time',
    kind: 'duration',
    default: '0s',
    meaning: 'Pings a server after this time without data from it; 0 sends no pings',
  },
  {
    name: 'dial-keepalive-timeout',
    kind: 'duration',
    default: '20s',
    meaning: 'How long the proxy waits for a server to answer a ping',
  },
  {
    name: 'permit-without-stream',
    kind: 'bool',
    default: 'false',
    meaning: 'Also pings servers while no call is active',
  },
  {
    name: 'grpc-keepalive-min-time',
    kind: 'duration',
    default: '5s',
    meaning: 'Disconnects clients that ping more often than this',
  },
  {
    name: 'grpc-keepalive-interval',
    kind: 'duration',
    default: '2h0m0s',
    meaning: 'Pings a client after this time without data from it',
  },
  {
    name: 'grpc-keepalive-timeout',
    kind: 'duration',
    default: '20s',
    meaning: 'How long the proxy waits for a client to answer a ping',
  },
  {
    name: 'cert',
    kind: 'string',
    default: '',
    meaning: 'Client certificate that the proxy sends to the servers; the certificate must have no common name',
  },
  { name: 'key', kind: 'string', default: '', meaning: 'Key of the certificate in --cert' },
  { name: 'cacert', kind: 'string', default: '', meaning: 'File with the CA certificates that verify the servers' },
  {
    name: 'insecure-skip-tls-verify',
    kind: 'bool',
    default: 'false',
    meaning: 'Accepts any certificate of the servers',
  },
  { name: 'cert-file', kind: 'string', default: '', meaning: 'Server certificate that the proxy sends to clients' },
  { name: 'key-file', kind: 'string', default: '', meaning: 'Key of the certificate in --cert-file' },
  {
    name: 'trusted-ca-file',
    kind: 'string',
    default: '',
    meaning: 'File with the CA certificates that verify the clients',
  },
  { name: 'client-crl-file', kind: 'string', default: '', meaning: 'Revoked certificates of clients' },
  {
    name: 'auto-tls',
    kind: 'bool',
    default: 'false',
    meaning: 'Generates a self-signed certificate for the clients',
  },
  {
    name: 'self-signed-cert-validity',
    kind: 'int',
    default: '1',
    meaning: 'Years for which the certificate of --auto-tls is valid',
  },
  {
    name: 'listen-cipher-suites',
    kind: 'strings',
    default: '',
    meaning: 'TLS 1.2 cipher suites for clients, named as in Go',
  },
  { name: 'tls-min-version', kind: 'string', default: 'TLS1.2', meaning: 'Lowest TLS version for clients' },
  { name: 'tls-max-version', kind: 'string', default: '', meaning: 'Highest TLS version for clients' },
  {
    name: 'enable-pprof',
    kind: 'bool',
    default: 'false',
    meaning: 'Serves profiles below /debug/pprof/',
  },
  { name: 'debug', kind: 'bool', default: 'false', meaning: 'Logs at the level debug' },
  {
    name: 'experimental-serializable-ordering',
    kind: 'bool',
    default: 'false',
    meaning:
      'A read never returns an older revision than an earlier read, whichever server answers; reads do not use the cache',
  },
  {
    name: 'experimental-leasing-prefix',
    kind: 'string',
    default: '',
    meaning: 'Key prefix of leases on keys',
    refused:
      'etcd caches leased keys in the proxy, which is correct only if all writers use such a proxy. Quorate caches serializable reads without this flag',
  },
  {
    name: 'experimental-enable-grpc-logging',
    kind: 'bool',
    default: 'false',
    meaning: 'Logs every message',
    refused:
      'the flag would write keys, values and passwords to the log. To record who did what, start the members with --audit-log',
  },
];

export const tree = treeOf({
  name: 'grpc-proxy',
  purpose: 'Serves the gRPC API in front of a cluster, with shared watches and a cache',
  flags,
});

/** Times are in milliseconds. */
export interface ProxyConfig {
  readonly listenAddress: string;
  readonly endpoints: readonly string[];
  /** It is true if an endpoint begins with `https`. */
  readonly isUpstreamSecure: boolean;
  /** The SRV records of this domain have the servers. If it is empty, there is no discovery. */
  readonly discoveryDomain: string;
  readonly discoverySuffix: string;
  readonly acceptsInsecure: boolean;
  /** 0 means never. */
  readonly syncIntervalMs: number;
  readonly metricsUrls: readonly string[];
  readonly hostname: string;
  readonly advertiseAddress: string;
  readonly resolverPrefix: string;
  readonly resolverTtlSeconds: number;
  readonly namespace: string;
  readonly requestBytesMax: number;
  readonly responseBytesMax: number;
  readonly streamsMax: number;
  /** 0 means never. */
  readonly dialKeepaliveMs: number;
  readonly dialKeepaliveTimeoutMs: number;
  readonly dialWithoutStream: boolean;
  readonly keepaliveMinTimeMs: number;
  readonly keepaliveIntervalMs: number;
  readonly keepaliveTimeoutMs: number;
  /** Connections to the servers use these PEM files. */
  readonly certFile: string;
  readonly keyFile: string;
  readonly caFile: string;
  readonly skipsVerification: boolean;
  /** Client listeners use these settings. Without a certificate the proxy does not use TLS. */
  readonly clientTls: TlsSettings;
  /** The proxy stores a self-signed certificate here, which is valid for `selfSignedValidityYears`. */
  readonly dataDir: string;
  readonly selfSignedValidityYears: number;
  readonly servesProfiles: boolean;
  /** If it is true, a read never returns an older revision than an earlier one. */
  readonly isOrdered: boolean;
  readonly isVerbose: boolean;
}

/** The command line is invalid. The message has the reason. */
export class ProxyUsageError extends Error {}

/** Reads the command line after `quorate grpc-proxy`. @throws CommandUsageError, ProxyUsageError */
export function readProxyFlags(args: readonly string[]): ProxyConfig | { readonly text: string } {
  const read = readCommandLine(tree, args);
  if ('text' in read) return read;
  const { values } = read;
  refuseUnsupported(values);
  const text = (name: string) => values.get(name) ?? '';
  const number = (name: string) => wholeNumber(name, text(name));
  const duration = (name: string) => parseDurationMs(text(name)) as number;
  const list = (name: string) =>
    text(name)
      .split(',')
      .filter((item) => item !== '');
  const bool = (name: string) => text(name) === 'true';
  const config: ProxyConfig = {
    listenAddress: text('listen-addr'),
    endpoints: list('endpoints').map((endpoint) => {
      const address = endpointAddress(endpoint);
      if (address === undefined) throw new ProxyUsageError(endpointProblem(endpoint));
      return address;
    }),
    isUpstreamSecure: /(?:^|[,\s"'])https:/i.test(text('endpoints')),
    discoveryDomain: text('discovery-srv'),
    discoverySuffix: text('discovery-srv-name'),
    acceptsInsecure: bool('insecure-discovery'),
    syncIntervalMs: duration('endpoints-auto-sync-interval'),
    metricsUrls: list('metrics-addr'),
    hostname: hostname(),
    advertiseAddress: text('advertise-client-url'),
    resolverPrefix: text('resolver-prefix'),
    resolverTtlSeconds: number('resolver-ttl'),
    namespace: text('namespace'),
    requestBytesMax: number('max-send-bytes'),
    responseBytesMax: number('max-recv-bytes'),
    streamsMax: number('max-concurrent-streams'),
    dialKeepaliveMs: duration('dial-keepalive-time'),
    dialKeepaliveTimeoutMs: duration('dial-keepalive-timeout'),
    dialWithoutStream: bool('permit-without-stream'),
    keepaliveMinTimeMs: duration('grpc-keepalive-min-time'),
    keepaliveIntervalMs: duration('grpc-keepalive-interval'),
    keepaliveTimeoutMs: duration('grpc-keepalive-timeout'),
    certFile: text('cert'),
    keyFile: text('key'),
    caFile: text('cacert'),
    skipsVerification: bool('insecure-skip-tls-verify'),
    clientTls: clientTlsOf(text, list, bool('auto-tls')),
    dataDir: text('data-dir'),
    selfSignedValidityYears: number('self-signed-cert-validity'),
    servesProfiles: bool('enable-pprof'),
    isOrdered: bool('experimental-serializable-ordering'),
    isVerbose: bool('debug'),
  };
  refuseInvalid(config);
  return config;
}

function refuseUnsupported(values: ReadonlyMap<string, string>): void {
  for (const { name, default: value, refused } of flags) {
    if (refused !== undefined && values.get(name) !== value) {
      throw new ProxyUsageError(`--${name} is refused: ${refused}`);
    }
  }
}

function wholeNumber(name: string, text: string): number {
  const value = Number(text);
  if (value >= 0) return value;
  throw new ProxyUsageError(`invalid ${name} ${text}: it must not be negative`);
}

function clientTlsOf(text: (name: string) => string, list: (name: string) => string[], autoTls: boolean): TlsSettings {
  return {
    ...noTls,
    certFile: text('cert-file'),
    keyFile: text('key-file'),
    trustedCaFile: text('trusted-ca-file'),
    crlFile: text('client-crl-file'),
    skipClientSanVerification: true,
    autoTls,
    cipherSuites: list('listen-cipher-suites'),
    minVersion: text('tls-min-version') as TlsSettings['minVersion'],
    maxVersion: text('tls-max-version') as TlsSettings['maxVersion'],
  };
}

function refuseInvalid(config: ProxyConfig): void {
  const { resolverPrefix, resolverTtlSeconds, endpoints, listenAddress } = config;
  if (resolverPrefix !== '' && resolverTtlSeconds < 1) {
    throw new ProxyUsageError(`invalid resolver-ttl ${resolverTtlSeconds}`);
  }
  if (resolverPrefix === '' && resolverTtlSeconds > 0) {
    throw new ProxyUsageError(`invalid resolver-prefix "${resolverPrefix}"`);
  }
  if (endpoints.length === 0) throw new ProxyUsageError('no endpoints found');
  if (config.clientTls.autoTls && config.selfSignedValidityYears === 0) {
    throw new ProxyUsageError('selfSignedCertValidity is invalid,it should be greater than 0');
  }
  if (!/:\d+$/.test(listenAddress)) throw new ProxyUsageError(`invalid listen-addr "${listenAddress}"`);
}
