import type { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import { PeriodicTask } from '@quorate/base';
import { unrefClock } from '@quorate/base/node';
import { ParsedCertificate, type Role } from './parsed-certificate.ts';

/** The certificates that the other end of a connection has sent, beginning with its own. */
export interface RemoteChain {
  readonly role: Role;
  readonly certificates: readonly ParsedCertificate[];
}

interface Group extends RemoteChain {
  readonly sockets: Set<Socket>;
}

const pollMs = 1_000;

/** Keeps the open connections by their certificates, so that a revocation can close them. */
export class OpenConnections {
  private readonly groups = new Map<string, Group>();
  private readonly poll: () => Promise<void>;
  private task: PeriodicTask | undefined;

  /** @param poll looks for a new revocation list, and runs only while a connection is open */
  constructor(poll: () => Promise<void>) {
    this.poll = poll;
  }

  add(socket: Socket, role: Role, chain: readonly X509Certificate[]): void {
    const key = [role, ...chain.map(({ fingerprint256 }) => fingerprint256)].join();
    const group = this.groups.get(key) ?? {
      role,
      certificates: chain.map(({ raw }) => new ParsedCertificate(raw)),
      sockets: new Set(),
    };
    this.groups.set(key, group);
    group.sockets.add(socket);
    socket.once('close', () => this.remove(key, group, socket));
    if (this.task !== undefined) return;
    this.task = new PeriodicTask(unrefClock, pollMs, this.poll);
    this.task.start();
  }

  /** Closes the connections of each chain that has a problem, and drops the data that they have not sent. */
  close(problemOf: (chain: RemoteChain) => string | undefined, onClose: (socket: Socket, problem: string) => void) {
    for (const group of this.groups.values()) {
      const problem = problemOf(group);
      if (problem === undefined) continue;
      for (const socket of group.sockets) {
        onClose(socket, problem);
        socket.destroy();
      }
    }
  }

  private remove(key: string, { sockets }: Group, socket: Socket): void {
    sockets.delete(socket);
    if (sockets.size === 0) this.groups.delete(key);
    if (this.groups.size > 0) return;
    this.task?.stop();
    this.task = undefined;
  }
}
