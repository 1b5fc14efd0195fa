import { hostname } from 'node:os';
import { CodedError } from '@quorate/base';
import { endpointAddress, endpointProblem } from '@quorate/text-formats';
import { missingAuthority, noTls, type TlsSettings } from '@quorate/tls';
import { readCommandLine, treeOf } from '../command-flags.ts';
import { pageRulesOf } from '../command-line/cors-flag.ts';
import { defaultOf, type Flag, type FlagValues, flag } from '../command-line/flag.ts';

interface ProxyFlag extends Flag {
  /** The reason why this flag must not be set. */
  readonly refused?: string;
}

const flags: readonly ProxyFlag[] = [
  flag('listen-addr', 'string', 'Address to listen on, host:port', { default: '127.0.0.1:23790' }),
  flag('endpoints', 'strings', 'The servers behind the proxy', { default: '127.0.0.1:2379' }),
  flag(
    'endpoints-auto-sync-interval',
    'duration',
    'How often the servers are looked up in the member list; 0 turns this off',
  ),
  flag('discovery-srv', 'string', 'Domain whose SRV records name the servers'),
  flag('discovery-srv-name', 'string', 'Suffix of the service names in the SRV records'),
  flag('insecure-discovery', 'bool', 'Accepts SRV records of servers without TLS'),
  flag('metrics-addr', 'strings', 'Additional URLs that serve metrics and health checks'),
  flag('cors', 'strings', 'Origins whose web pages may read the metrics and health checks; * allows every web page'),
  flag('advertise-client-url', 'string', 'Address at which clients reach the proxy, host:port', {
    default: '127.0.0.1:23790',
  }),
  flag('resolver-prefix', 'string', 'Key prefix under which the proxy registers its address'),
  flag('resolver-ttl', 'int', 'Seconds after which the registration of a stopped proxy expires'),
  flag('namespace', 'string', 'Prefix that the proxy adds to all keys of its clients'),
  flag('data-dir', 'string', 'Directory for the certificate that --auto-tls generates', { default: 'default.proxy' }),
  flag('max-send-bytes', 'int', 'Largest request to the servers', { default: '1572864' }),
  flag('max-recv-bytes', 'int', 'Largest response of the servers', { default: '2147483647' }),
  flag('max-concurrent-streams', 'uint32', 'Limit of streams for each client connection', { default: '4294967295' }),
  flag('dial-keepalive-time', 'duration', 'Pings a server after this time without data from it; 0 sends no pings'),
  flag('dial-keepalive-timeout', 'duration', 'How long the proxy waits for a server to answer a ping', {
    default: '20s',
  }),
  flag('permit-without-stream', 'bool', 'Also pings servers while no call is active'),
  flag('grpc-keepalive-min-time', 'duration', 'Disconnects clients that ping more often than this', { default: '5s' }),
  flag('grpc-keepalive-interval', 'duration', 'Pings a client after this time without data from it', {
    default: '2h0m0s',
  }),
  flag('grpc-keepalive-timeout', 'duration', 'How long the proxy waits for a client to answer a ping', {
    default: '20s',
  }),
  flag(
    'cert',
    'string',
    'Client certificate that the proxy sends to the servers; the certificate must have no common name',
  ),
  flag('key', 'string', 'Key of the certificate in --cert'),
  flag('cacert', 'string', 'File with the CA certificates that verify the servers'),
  flag('insecure-skip-tls-verify', 'bool', 'Accepts any certificate of the servers'),
  flag('cert-file', 'string', 'Server certificate that the proxy sends to clients'),
  flag('key-file', 'string', 'Key of the certificate in --cert-file'),
  flag('trusted-ca-file', 'string', 'File with the CA certificates that verify the clients'),
  flag('client-crl-file', 'string', 'Revoked certificates of clients'),
  flag('auto-tls', 'bool', 'Generates a self-signed certificate for the clients'),
  flag('self-signed-cert-validity', 'int', 'Years for which the certificate of --auto-tls is valid', { default: '1' }),
  flag('listen-cipher-suites', 'strings', 'TLS 1.2 cipher suites for clients, named as in Go'),
  flag('tls-min-version', 'string', 'Lowest TLS version for clients', { default: 'TLS1.2' }),
  flag('tls-max-version', 'string', 'Highest TLS version for clients'),
  flag('enable-pprof', 'bool', 'Serves profiles below /debug/pprof/'),
  flag('debug', 'bool', 'Logs at the level debug'),
  flag(
    'experimental-serializable-ordering',
    'bool',
    'A read never returns an older revision than an earlier read, whichever server answers; reads do not use the cache',
  ),
  {
    ...flag('experimental-leasing-prefix', 'string', 'Key prefix of leases on keys'),
    refused:
      'etcd caches leased keys in the proxy, which is correct only if all writers use such a proxy. Quorate caches serializable reads without this flag',
  },
  {
    ...flag('experimental-enable-grpc-logging', 'bool', 'Logs every message'),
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
export type ProxyConfig = Readonly<ReturnType<typeof configOf>>;

/** The command line is invalid. The message has the reason. */
export class ProxyUsageError extends Error {}

/** Reads the command line after `quorate grpc-proxy`. @throws CommandUsageError, ProxyUsageError */
export function readProxyFlags(args: readonly string[]): ProxyConfig | { readonly text: string } {
  const read = readCommandLine(tree, args);
  if ('text' in read) return read;
  const { values } = read;
  refuseUnsupported(values);
  const config = configOf(values);
  refuseInvalid(config);
  refuseIgnoredRestrictions(config.clientTls);
  return config;
}

function configOf(values: FlagValues) {
  return {
    listenAddress: values.text('listen-addr'),
    endpoints: itemsOf(values, 'endpoints').map((endpoint) => {
      const address = endpointAddress(endpoint);
      if (address === undefined) throw new ProxyUsageError(endpointProblem(endpoint));
      return address;
    }),
    isUpstreamSecure: /(?:^|[,\s"'])https:/i.test(values.text('endpoints')),
    discoveryDomain: values.text('discovery-srv'),
    discoverySuffix: values.text('discovery-srv-name'),
    acceptsInsecure: values.isOn('insecure-discovery'),
    /** 0 means never. */
    syncIntervalMs: values.durationMs('endpoints-auto-sync-interval'),
    metricsUrls: itemsOf(values, 'metrics-addr'),
    pageRules: pageRulesOf(values),
    hostname: hostname(),
    advertiseAddress: values.text('advertise-client-url'),
    resolverPrefix: values.text('resolver-prefix'),
    resolverTtlSeconds: wholeNumber(values, 'resolver-ttl'),
    namespace: values.text('namespace'),
    requestBytesMax: wholeNumber(values, 'max-send-bytes'),
    responseBytesMax: wholeNumber(values, 'max-recv-bytes'),
    streamsMax: wholeNumber(values, 'max-concurrent-streams'),
    /** 0 means never. */
    dialKeepaliveMs: values.durationMs('dial-keepalive-time'),
    dialKeepaliveTimeoutMs: values.durationMs('dial-keepalive-timeout'),
    dialWithoutStream: values.isOn('permit-without-stream'),
    keepaliveMinTimeMs: values.durationMs('grpc-keepalive-min-time'),
    keepaliveIntervalMs: values.durationMs('grpc-keepalive-interval'),
    keepaliveTimeoutMs: values.durationMs('grpc-keepalive-timeout'),
    /** Connections to the servers use these PEM files. */
    certFile: values.text('cert'),
    keyFile: values.text('key'),
    caFile: values.text('cacert'),
    skipsVerification: values.isOn('insecure-skip-tls-verify'),
    /** Client listeners use these settings. Without a certificate the proxy does not use TLS. */
    clientTls: clientTlsOf(values),
    /** The proxy stores a self-signed certificate here, which is valid for `selfSignedValidityYears`. */
    dataDir: values.text('data-dir'),
    selfSignedValidityYears: wholeNumber(values, 'self-signed-cert-validity'),
    servesProfiles: values.isOn('enable-pprof'),
    /** If it is true, a read never returns an older revision than an earlier one. */
    isOrdered: values.isOn('experimental-serializable-ordering'),
    isVerbose: values.isOn('debug'),
  };
}

function refuseUnsupported(values: FlagValues): void {
  for (const one of flags) {
    if (one.refused !== undefined && values.shown(one.name) !== defaultOf(one)) {
      throw new ProxyUsageError(`--${one.name} is refused: ${one.refused}`);
    }
  }
}

const itemsOf = (values: FlagValues, name: string): string[] => values.list(name).filter((item) => item !== '');

function wholeNumber(values: FlagValues, name: string): number {
  const value = values.integer(name);
  if (value >= 0) return value;
  throw new ProxyUsageError(`invalid ${name} ${value}: it must not be negative`);
}

function clientTlsOf(values: FlagValues): TlsSettings {
  return {
    ...noTls,
    certFile: values.text('cert-file'),
    keyFile: values.text('key-file'),
    trustedCaFile: values.text('trusted-ca-file'),
    crlFile: values.text('client-crl-file'),
    skipClientSanVerification: true,
    autoTls: values.isOn('auto-tls'),
    cipherSuites: itemsOf(values, 'listen-cipher-suites'),
    minVersion: values.text('tls-min-version') as TlsSettings['minVersion'],
    maxVersion: values.text('tls-max-version') as TlsSettings['maxVersion'],
  };
}

function refuseIgnoredRestrictions(tls: TlsSettings): void {
  const problem = missingAuthority(tls, (key) => (key === 'crlFile' ? '--client-crl-file' : '--trusted-ca-file'));
  if (problem !== undefined) throw new ProxyUsageError(problem);
  if (tls.trustedCaFile === '' || tls.certFile !== '' || tls.autoTls) return;
  throw new ProxyUsageError(
    '--trusted-ca-file cannot restrict access without TLS: set --cert-file and --key-file. To verify the servers, use --cacert',
  );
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
  if (!/:\d+$/.test(listenAddress)) throw new CodedError('listen/address', `invalid listen-addr "${listenAddress}"`);
}
