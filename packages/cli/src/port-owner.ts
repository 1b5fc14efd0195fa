import { readdirSync, readFileSync, readlinkSync, statSync } from 'node:fs';
import { basename } from 'node:path';
import { attempt } from '@quorate/base';

/** The state of a listening socket in /proc/net/tcp. */
const listening = '0A';

/** Returns the inode of the socket that listens on a port. `table` is /proc/net/tcp or tcp6 (proc_pid_net(5)). */
export const listenerInode = (table: string, port: number): string | undefined => listenerInodes(table, port)[0];

function listenerInodes(table: string, port: number): string[] {
  const suffix = `:${port.toString(16).toUpperCase().padStart(4, '0')}`;
  return table.split('\n').flatMap((line) => {
    const fields = line.trim().split(/\s+/);
    return fields[1]?.endsWith(suffix) && fields[3] === listening ? (fields[9] ?? []) : [];
  });
}

const socketTables = ['/proc/net/tcp', '/proc/net/tcp6'];
const processIds = (): string[] => (attempt(() => readdirSync('/proc')) ?? []).filter((name) => /^\d+$/.test(name));
const descriptorsOf = (pid: string): string[] =>
  (attempt(() => readdirSync(`/proc/${pid}/fd`)) ?? []).map((fd) => `/proc/${pid}/fd/${fd}`);

/** Returns false if this user sees processes that have the file open, and none of them listens on the TCP port. */
export function mayListenOn(path: string, port: number): boolean {
  const file = attempt(() => statSync(path, { bigint: true }));
  // The name spares a `stat` of other files, whose volume may hang.
  const isFile = (descriptor: string) => {
    if (!attempt(() => readlinkSync(descriptor))?.endsWith(`/${basename(path)}`)) return false;
    const found = attempt(() => statSync(descriptor, { bigint: true }));
    return found !== undefined && found.ino === file?.ino && found.dev === file.dev;
  };
  const users = processIds().filter((pid) => descriptorsOf(pid).some(isFile));
  const inodes = socketTables.flatMap(
    (table) => attempt(() => listenerInodes(readFileSync(table, 'latin1'), port)) ?? [],
  );
  return users.length === 0 || users.some((pid) => inodes.some((inode) => hasSocket(pid, inode)));
}

/** Returns the process that listens on a TCP port. It works only on Linux, for processes that this user may see. */
export function portOwner(port: number): { readonly name: string; readonly pid: number } | undefined {
  // A process may end at any time, and those of other users are not readable.
  for (const file of socketTables) {
    const inode = attempt(() => listenerInode(readFileSync(file, 'latin1'), port));
    if (inode === undefined) continue;
    for (const pid of processIds()) {
      if (!hasSocket(pid, inode)) continue;
      const name = attempt(() => readFileSync(`/proc/${pid}/comm`, 'utf8').trim());
      if (name !== undefined) return { name, pid: Number(pid) };
    }
  }
  return undefined;
}

function hasSocket(pid: string, inode: string): boolean {
  return descriptorsOf(pid).some((descriptor) => attempt(() => readlinkSync(descriptor)) === `socket:[${inode}]`);
}
