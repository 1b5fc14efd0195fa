import fs from 'node:fs';
import net from 'node:net';
import path from 'node:path';
import { setTimeout } from 'node:timers';
import { removeLockFile, uniqueLockPrefix } from './lock-files.ts';
import type { LockAttempt, LockTarget } from './lock-target.ts';

/**
 * A socket is named `.INODE-RANDOM-KIND.lock`. The kind is `x` (exclusive), `s` (shared) or `n` (new, may not listen
 * yet).
 */
const namePattern = /^\.(\d+)-[0-9a-f]+-([xsn])\.lock$/;
const addressBytesMax = 103;
const collisionsMax = 8;
const collisionPauseMsMax = 20;

/**
 * Locks a file by a Unix socket that listens in its directory. The kernel refuses connections as soon as the owner has
 * ended, and accepts them while it is suspended. That holds across containers and needs no process id.
 *
 * Each contender publishes its own socket and then looks for others, so that of two at least one sees the other. No
 * name is used twice, so anyone may remove a socket that refuses connections.
 */
export async function lockBySocket(target: LockTarget, exclusive: boolean): Promise<LockAttempt> {
  const directory = path.dirname(target.path);
  for (let collisions = 0; collisions < collisionsMax; collisions++) {
    if (await isLockedBySocket(target, exclusive)) return 'locked';
    const prefix = uniqueLockPrefix(target);
    const [newName, name] = [`${prefix}-n.lock`, `${prefix}-${exclusive ? 'x' : 's'}.lock`];
    const close = await withAddress(directory, newName, listen);
    if (typeof close !== 'function') return 'unsupported';
    const release = async (): Promise<void> => {
      for (const each of [name, newName]) await removeLockFile(path.join(directory, each));
      close();
    };
    if ((await publish(directory, newName, name)) && !(await isLockedBySocket(target, exclusive, name))) return release;
    await release();
    await new Promise((resolve) => setTimeout(resolve, Math.random() * collisionPauseMsMax));
  }
  return 'locked';
}

/**
 * Locks by one of Linux's sockets without a file, where the directory cannot hold one. Only the same network namespace
 * sees it.
 */
export async function lockByAbstractSocket({ dev, ino }: LockTarget, exclusive: boolean): Promise<LockAttempt> {
  const address = `\0quorate-${dev}-${ino}`;
  if (exclusive) return listen(address);
  return (await isListening(address)) ? 'locked' : 'unsupported';
}

/**
 * Tells whether a socket other than `ownName` conflicts with the lock. It removes the sockets of programs that have
 * ended.
 */
export async function isLockedBySocket(target: LockTarget, exclusive: boolean, ownName?: string): Promise<boolean> {
  const directory = path.dirname(target.path);
  // A user may be allowed to read a file, and not to list its directory.
  for (const name of await fs.promises.readdir(directory).catch(() => [])) {
    const [, inode, kind] = namePattern.exec(name) ?? [];
    if (kind === undefined || name === ownName) continue;
    if ((await withAddress(directory, name, isListening)) === false) await removeLockFile(path.join(directory, name));
    else if (inode === String(target.ino) && (kind === 'x' || (kind === 's' && exclusive))) return true;
  }
  return false;
}

/** @returns false when another contender has removed the socket before it listened */
async function publish(directory: string, from: string, to: string): Promise<boolean> {
  try {
    // A member must be able to test the socket that a killed tool of another user has left.
    await fs.promises.chmod(path.join(directory, from), 0o666);
    await fs.promises.rename(path.join(directory, from), path.join(directory, to));
    return true;
  } catch {
    return false;
  }
}

/** Calls `use` with an address that fits the kernel's limit. @returns undefined when there is none */
async function withAddress<T>(
  directory: string,
  name: string,
  use: (address: string) => Promise<T>,
): Promise<T | undefined> {
  const address = path.join(directory, name);
  if (Buffer.byteLength(address) <= addressBytesMax) return use(address);
  const opened = await fs.promises.open(directory).catch(() => undefined);
  if (opened === undefined) return undefined;
  try {
    const alias = `/proc/self/fd/${opened.fd}`;
    return fs.existsSync(alias) ? await use(`${alias}/${name}`) : undefined;
  } finally {
    await opened.close();
  }
}

function listen(address: string): Promise<LockAttempt> {
  return new Promise((resolve) => {
    const server = net.createServer((socket) => socket.destroy()).unref();
    server.on('error', ({ code }: NodeJS.ErrnoException) => resolve(code === 'EADDRINUSE' ? 'locked' : 'unsupported'));
    server.listen({ path: address, exclusive: true }, () => resolve(() => void server.close()));
  });
}

/** Errors other than a refusal count as a listener: the queue of a suspended owner may be full. */
function isListening(address: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = net.connect({ path: address }, () => {
      socket.destroy();
      resolve(true);
    });
    socket.on('error', ({ code }: NodeJS.ErrnoException) => resolve(code !== 'ECONNREFUSED' && code !== 'ENOENT'));
  });
}
