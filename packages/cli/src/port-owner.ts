import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { attempt } from '@quorate/base';

/** The state of a listening socket in /proc/net/tcp. */
const listening = '0A';

/** Returns the inode of the socket that listens on a port. `table` is /proc/net/tcp or tcp6 (proc_pid_net(5)). */
export function listenerInode(table: string, port: number): string | undefined {
  const suffix = `:${port.toString(16).toUpperCase().padStart(4, '0')}`;
  for (const line of table.split('\n')) {
    const fields = line.trim().split(/\s+/);
    if (fields[1]?.endsWith(suffix) && fields[3] === listening) return fields[9];
  }
  return undefined;
}

/** Returns the process that listens on a TCP port. It works only on Linux, for processes that this user may see. */
export function portOwner(port: number): { readonly name: string; readonly pid: number } | undefined {
  // A process may end at any time, and those of other users are not readable.
  for (const file of ['/proc/net/tcp', '/proc/net/tcp6']) {
    const inode = attempt(() => listenerInode(readFileSync(file, 'latin1'), port));
    if (inode === undefined) continue;
    for (const pid of attempt(() => readdirSync('/proc')) ?? []) {
      if (!/^\d+$/.test(pid) || !hasSocket(pid, inode)) continue;
      const name = attempt(() => readFileSync(`/proc/${pid}/comm`, 'utf8').trim());
      if (name !== undefined) return { name, pid: Number(pid) };
    }
  }
  return undefined;
}

function hasSocket(pid: string, inode: string): boolean {
  const descriptors = attempt(() => readdirSync(`/proc/${pid}/fd`)) ?? [];
  return descriptors.some((fd) => attempt(() => readlinkSync(`/proc/${pid}/fd/${fd}`)) === `socket:[${inode}]`);
}
