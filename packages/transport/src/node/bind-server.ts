import { once } from 'node:events';
import { type AddressInfo, isIP, type Server, SocketAddress } from 'node:net';
import { addressText, unmapped } from '@quorate/base';
import { sharedResolver } from '@quorate/base/node';

export interface ListenAddress {
  /** All addresses if it is empty or missing. */
  readonly host?: string;
  /** Any free port if it is 0. */
  readonly port?: number;
  /** The path of a unix socket, which replaces host and port. */
  readonly path?: string;
}

/** A bound port. */
export interface Listener {
  /** `host:port` as bound, or the path of the unix socket. */
  readonly address: string;
  readonly port: number;
  /** The `node:net` or `node:tls` server, for `setSecureContext` and the like. */
  readonly server: Server;
  /** Accepts no more connections. Those that have sent something stay open. The promise resolves at once. */
  close(): Promise<void>;
}

/**
 * The number of connections that the system establishes before the server accepts them: as many as the system allows
 * (`somaxconn`), as in etcd. The event loop accepts one connection per turn, and a client that finds the backlog full
 * waits for seconds before it retries.
 */
const backlog = 65_535;

/**
 * Binds a server as etcd does: `0.0.0.0` and `::` both stand for all addresses of IPv4 and IPv6, and a name stands for
 * its IPv4 address if it has one. Rejects if the address cannot be bound.
 * @param siblings the addresses of the same list, which this server must leave free
 */
export async function bindServer(
  server: Server,
  { path, host = '', port = 0 }: ListenAddress,
  siblings: readonly ListenAddress[] = [],
): Promise<Listener> {
  const close = async () => void server.close();
  if (path !== undefined) {
    await bind(server, { path });
    return { address: path, port: 0, server, close };
  }
  const taken = siblings.flatMap((other) => (port !== 0 && other.port === port ? (other.host ?? []) : []));
  const ip = await resolveHost(host || '::', taken);
  const isAll = ip === '::' || (ip === '0.0.0.0' && !taken.some((other) => other !== host && isIP(other) === 6));
  await (isAll ? bindAll(server, ip, port) : bind(server, { host: ip, port }));
  const bound = (server.address() as AddressInfo).port;
  return { address: addressText(ip, bound), port: bound, server, close };
}

async function bind(server: Server, address: ListenAddress): Promise<void> {
  // Without `exclusive`, the workers of node:cluster share one socket, even for port 0.
  await once(server.listen({ ...address, backlog, exclusive: true }), 'listening');
}

async function resolveHost(host: string, taken: readonly string[]): Promise<string> {
  if (isIP(host) === 4 || host.includes('%')) return host;
  if (isIP(host) === 6) return unmapped(new SocketAddress({ address: host, family: 'ipv6' }).address);
  const free = (await sharedResolver.forward(host)).filter((address) => !taken.includes(address));
  return free.find((address) => isIP(address) === 4) ?? free[0] ?? host;
}

/** Binds only IPv4 if the machine has no IPv6. */
async function bindAll(server: Server, ip: string, port: number): Promise<void> {
  try {
    await bind(server, { host: '::', port });
  } catch (error) {
    // Another program may have the port only for IPv6. Except on Linux, the second bind could hide a real conflict.
    const mayShare = ip === '0.0.0.0' && process.platform === 'linux';
    const failure = error as NodeJS.ErrnoException;
    if (failure.code === 'EADDRINUSE' && !mayShare) throw Object.assign(failure, { address: ip });
    await bind(server, { host: '0.0.0.0', port });
  }
}
