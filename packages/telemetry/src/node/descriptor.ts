import { constants, fstat, fstatSync, openSync, write, writeSync } from 'node:fs';
import { setImmediate } from 'node:timers/promises';
import { promisify } from 'node:util';
import { attempt } from '@quorate/base';
import type { BackgroundTarget } from './line-queue.ts';

/** With these flags, neither the opening of a pipe nor a write waits for the reader. */
export const nonBlockingFlags = constants.O_WRONLY | constants.O_NONBLOCK | constants.O_NOCTTY;

/** @returns the number of written bytes, or 0 if the pipe is full */
export function writeSome(descriptor: number, bytes: Uint8Array): number {
  try {
    return writeSync(descriptor, bytes);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EAGAIN') return 0;
    throw error;
  }
}

const writeAsync = promisify(write);
const fstatAsync = promisify(fstat);

export function hasSize(descriptor: number, sizeBytes: number): boolean {
  return attempt(() => fstatSync(descriptor).size) === sizeBytes;
}

/** Writes to a regular file in another thread. */
export async function writeFileInBackground(descriptor: number, bytes: Uint8Array): Promise<number> {
  return (await writeAsync(descriptor, bytes)).bytesWritten;
}

/** The standard streams belong to the process, so all its logs share these targets. */
const standardStreams = new Map<string, BackgroundTarget>();

export function openStandardStream(name: 'stdout' | 'stderr'): BackgroundTarget {
  let target = standardStreams.get(name);
  if (target === undefined) {
    const { descriptor, isFile } = openNonBlocking(name);
    let sizeBytes = 0;
    target = {
      isFile,
      write: (bytes) => writeSome(descriptor, bytes),
      prepare: async () => {
        if (isFile) sizeBytes = (await fstatAsync(descriptor)).size;
        else await setImmediate();
      },
      isUnchanged: () => hasSize(descriptor, sizeBytes),
      writeInBackground: (bytes) => writeFileInBackground(descriptor, bytes),
      close: async () => {},
    };
    standardStreams.set(name, target);
  }
  return target;
}

function openNonBlocking(name: 'stdout' | 'stderr'): { readonly descriptor: number; readonly isFile: boolean } {
  const descriptor = name === 'stdout' ? 1 : 2;
  if (attempt(() => fstatSync(descriptor).isFile())) return { descriptor, isFile: true };
  // Other processes share the mode of an inherited descriptor, and may change it. Linux can open a private one.
  const reopen = () => openSync(`/proc/self/fd/${descriptor}`, nonBlockingFlags);
  const own = process.platform === 'linux' ? attempt(reopen) : undefined;
  if (own !== undefined) return { descriptor: own, isFile: false };
  // This is a socket, a pipe of another user, or another system. Node.js makes a socket or a pipe non-blocking when it
  // opens the stream.
  void process[name];
  return { descriptor, isFile: false };
}
