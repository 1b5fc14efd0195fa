import fs from 'node:fs/promises';
import type { Socket } from 'node:net';

/** Describes the bytes that the kernel has accepted and the peer has not yet acknowledged. */
export interface SendQueue {
  readonly bytes: number;
  /** The peer has room for the bytes, but has not acknowledged them after several retransmissions. */
  readonly isPeerAway: boolean;
}

const retransmissionsMin = 3;

type Ports = Pick<Socket, 'localPort' | 'remotePort'>;

/**
 * Node.js reports a write as done when it is in the kernel's buffer, which holds megabytes. Only Linux shows how that
 * buffer drains.
 */
export async function readSendQueue(socket: Socket): Promise<SendQueue | undefined> {
  if (process.platform !== 'linux') return undefined;
  const file = socket.remoteFamily === 'IPv6' ? '/proc/net/tcp6' : '/proc/net/tcp';
  return findSendQueue(await fs.readFile(file, 'latin1').catch(() => ''), socket);
}

/**
 * Reads the line of a connection. Its numbers are hexadecimal, and state 1 is "established".
 *
 *     0: 0100007F:C350 0100007F:01BB 01    00280000:00000000 01:00000014  00000003 …
 *        local:port    remote:port   state sending:received  timer:expiry retransmissions
 */
export function findSendQueue(table: string, { localPort = 0, remotePort = 0 }: Ports): SendQueue | undefined {
  const [local, remote] = [localPort, remotePort].map((port) => port.toString(16).toUpperCase().padStart(4, '0'));
  const line = new RegExp(`:${local} \\w+:${remote} 01 (\\w+):\\w+ \\S+ (\\w+)`).exec(table);
  const [bytes, retransmissions = 0] = line?.slice(1).map((field) => Number.parseInt(field, 16)) ?? [];
  return bytes === undefined ? undefined : { bytes, isPeerAway: retransmissions >= retransmissionsMin };
}
