import { isIP, type Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import type { PeerSocketOptions, PeerTarget } from './peer-target.ts';

/**
 * Only a new connection shows some faults, such as a firewall that lets open connections pass, or the new certificate
 * of a member that runs etcd. So the probes replace their connection after this number of probes, which take a minute.
 */
export const probesPerConnection = 15;

/**
 * A probe must show whether a new connection would work, but TLS handshakes would take a third of an idle member's
 * processor time. Returns a function that tells before each later probe whether this socket can still stand for a new
 * connection. The listener of the peer checks the peer's own TLS files.
 */
export function watchProbeConnection(
  socket: Socket,
  { address }: PeerTarget,
  { tls, lookup }: PeerSocketOptions,
): () => boolean {
  const isHandshakeCurrent = socket instanceof TLSSocket ? tls?.watchHandshake(socket) : undefined;
  let probes = 1;
  let hasMoved = false;
  return () => {
    if (hasMoved || ++probes > probesPerConnection || isHandshakeCurrent?.() === false) return false;
    // The probe waits neither for the disk nor for a name server, so these results count for the next probe.
    if (isHandshakeCurrent !== undefined) void tls?.refresh();
    if ('host' in address && isIP(address.host) === 0) {
      lookup?.(address.host, { all: true }, (_error, found) => {
        hasMoved ||= !Array.isArray(found) || !found.some((one) => one.address === socket.remoteAddress);
      });
    }
    return true;
  };
}
