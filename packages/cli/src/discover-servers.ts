import { readFileSync } from 'node:fs';
import { connect } from 'node:tls';
import type { Logger } from '@quorate/base';
import { sharedResolver, unrefClock } from '@quorate/base/node';
import { verifyServerOptions } from '@quorate/tls/node';
import { srvResolver } from 'quorate/parts';

/** Configures which SRV records to look up, and which servers to accept. */
export interface DiscoveryOptions {
  /** If it is empty, there is no discovery. */
  readonly discoveryDomain: string;
  /** The names of the services end with this text. */
  readonly discoverySuffix: string;
  /** Also accepts servers without TLS, and then checks no certificates. */
  readonly acceptsInsecure: boolean;
  /** These authorities must have signed the certificates of the servers. An empty path disables the check. */
  readonly trustedCaFile: string;
}

/** An SRV record names this server. */
export interface DiscoveredServer {
  readonly host: string;
  readonly port: number;
  /** Servers with the lowest priority are used first. Among equal ones the weight is the share of connections. */
  readonly priority: number;
  readonly weight: number;
  /** The record is one for servers with TLS. */
  readonly isSecure?: boolean;
}

/** There is no SRV record. The message has etcd's reasons. */
export class DiscoveryError extends Error {}

const handshakeTimeoutMs = 5_000;

/** Returns the servers in the SRV records of the domain. @throws DiscoveryError */
export async function discoverServers(
  logger: Logger,
  options: DiscoveryOptions,
  resolver: Pick<typeof srvResolver, 'records'> = srvResolver,
): Promise<readonly DiscoveredServer[]> {
  const { discoveryDomain: domain, discoverySuffix, acceptsInsecure, trustedCaFile } = options;
  if (domain === '') return [];
  const suffix = discoverySuffix === '' ? '' : `-${discoverySuffix}`;
  const names = ['etcd-client-ssl', 'etcd-client'].map((service) => `_${service}${suffix}._tcp.${domain}`);
  const results = await Promise.allSettled(names.map((name) => resolver.records(name)));
  const problems = results.flatMap((result) =>
    result.status === 'rejected' ? [(result.reason as Error).message] : [],
  );
  if (problems.length === names.length) throw new DiscoveryError(`dns lookup errors: ${problems.join(' and ')}`);
  const [secure = [], plain = []] = results.map((result) => (result.status === 'fulfilled' ? result.value : []));
  const all = [...secure, ...(acceptsInsecure ? plain : [])].map((record) => ({
    host: record.target.replace(/\.$/, ''),
    port: record.port,
    priority: record.priority,
    weight: record.weight,
    isSecure: secure.includes(record),
  }));
  const endpoints = all.map(({ host, port }) => `${host}:${port}`);
  logger.info('discovered servers', { 'discovery-srv': domain, endpoints });
  if (acceptsInsecure || trustedCaFile === '') return all;
  const ca = readFileSync(trustedCaFile);
  const trusted = await Promise.all(all.map((server) => isTrusted(logger, server, ca)));
  return all.filter((_, i) => trusted[i]);
}

/** Tells whether the server has a certificate for its name from the certificate authorities. */
function isTrusted(logger: Logger, { host, port }: DiscoveredServer, ca: Buffer): Promise<boolean> {
  return new Promise((resolve) => {
    const options = { host, port, servername: host, ALPNProtocols: ['h2'], ...verifyServerOptions(ca) };
    const socket = connect({ ...options, lookup: sharedResolver.lookup }, () => finish(true));
    const finish = (isValid: boolean, error?: Error) => {
      socket.destroy();
      if (error) logger.warn('a server is not trusted', { address: `${host}:${port}`, error: error.message });
      resolve(isValid);
    };
    const timer = unrefClock.setTimer(handshakeTimeoutMs, () => finish(false, new Error('handshake timeout')));
    socket.once('close', () => timer.cancel());
    socket.on('error', (error) => finish(false, error));
  });
}
