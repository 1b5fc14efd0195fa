import { once } from 'node:events';
import net, { type AddressInfo, isIP, type Server, SocketAddress } from 'node:net';
import { dirname } from 'node:path';
import { addressText, CodedError, unmapped } from '@quorate/base';
import { checkWritableFolder, sharedResolver } from '@quorate/base/node';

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
  const target = await resolveTarget(host, port, siblings);
  await bindTarget(target, (ip) => bind(server, { host: ip, port }));
  const bound = (server.address() as AddressInfo).port;
  return { address: addressText(target.ip, bound), port: bound, server, close };
}

/**
 * Rejects as {@link bindServer} would for these lists of siblings. It never listens, so no client can connect, and a
 * server that starts meanwhile gets its port.
 * @param isExpected tells whether the current user of a port will have released it by the time of the real bind
 */
export async function probeAddresses(
  lists: readonly (readonly ListenAddress[])[],
  isExpected: (port: number) => boolean,
): Promise<void> {
  const probed: Target[] = [];
  for (const siblings of lists) {
    for (const { path, host = '', port = 0 } of siblings) {
      if (path !== undefined) {
        checkWritableFolder(dirname(path), false);
        continue;
      }
      const target = await resolveTarget(host, port, siblings);
      // The system reports this conflict only between sockets that listen.
      if (probed.some((other) => overlaps(target, other)))
        throw new CodedError('listen/twice', `two listen URLs have the address ${addressText(target.ip, port)}`);
      probed.push(target);
      await bindTarget(target, async (ip) => {
        try {
          // Other runtimes may lack this class, so it is not imported by its name.
          if (net.BoundSocket !== undefined) new net.BoundSocket({ host: ip, port }).close();
        } catch (error) {
          if ((error as NodeJS.ErrnoException).code !== 'EADDRINUSE' || !isExpected(port)) throw error;
        }
      });
    }
  }
}

interface Target {
  readonly ip: string;
  readonly port: number;
  /** The address stands for all addresses of IPv4 and IPv6. */
  readonly isAll: boolean;
}

async function resolveTarget(host: string, port: number, siblings: readonly ListenAddress[]): Promise<Target> {
  const taken = siblings.flatMap((other) => (port !== 0 && other.port === port ? (other.host ?? []) : []));
  const ip = await resolveHost(host || '::', taken);
  const isAll = ip === '::' || (ip === '0.0.0.0' && !taken.some((other) => other !== host && isIP(other) === 6));
  return { ip, port, isAll };
}

function overlaps(a: Target, b: Target): boolean {
  const covers = (one: Target, { ip }: Target) =>
    one.isAll || one.ip === ip || (one.ip === '0.0.0.0' && isIP(ip) === 4);
  return a.port !== 0 && a.port === b.port && (covers(a, b) || covers(b, a));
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

/** For all addresses, it binds only IPv4 if the machine has no IPv6. */
async function bindTarget({ ip, isAll }: Target, bindTo: (ip: string) => Promise<void>): Promise<void> {
  if (!isAll) return bindTo(ip);
  try {
    await bindTo('::');
  } catch (error) {
    // Another program may have the port only for IPv6. Except on Linux, the second bind could hide a real conflict.
    const mayShare = ip === '0.0.0.0' && process.platform === 'linux';
    const failure = error as NodeJS.ErrnoException;
    if (failure.code === 'EADDRINUSE' && !mayShare) throw Object.assign(failure, { address: ip });
    await bindTo('0.0.0.0');
  }
}
