import fs from 'node:fs';
import path from 'node:path';
import { performance } from 'node:perf_hooks';
import { clearInterval, setInterval } from 'node:timers';
import { setTimeout } from 'node:timers/promises';
import { removeLockFile, uniqueLockPrefix } from './lock-files.ts';
import type { LockTarget } from './lock-target.ts';

/** A marker is named `.INODE-RANDOM-KIND.flock`. The kind is `x` (exclusive) or `s` (shared). */
const namePattern = /^\.(\d+)-[0-9a-f]+-([xs])\.flock$/;
const touchMs = 1_000;
const pollMs = 50;
const staleMs = 5_000;

export interface FlockMarker {
  /**
   * Returns undefined while the marker is fresh. After the process was suspended or the volume has hung, it returns a
   * promise, which rejects if another program has taken this one for crashed.
   */
  readonly confirm: () => Promise<void> | undefined;
  readonly release: () => Promise<void>;
}

/**
 * Shows a flock(2) to programs that cannot test for one, by a file whose time changes. A socket would be more exact,
 * but many programs fail to copy a directory that has one.
 */
export async function markFlock(target: LockTarget, exclusive: boolean): Promise<FlockMarker> {
  // The caller has the flock, so the owners of these markers have ended.
  for (const marker of await conflictingMarkers(target, exclusive)) await removeLockFile(marker);
  const marker = path.join(path.dirname(target.path), `${uniqueLockPrefix(target)}-${exclusive ? 'x' : 's'}.flock`);
  // A reader may not be allowed to write to the directory.
  const isMarked = await fs.promises.writeFile(marker, '').then(
    () => true,
    () => false,
  );
  if (isMarked) return keepFresh(target, marker);
  return { confirm: () => undefined, release: () => removeLockFile(marker) };
}

function keepFresh(target: LockTarget, marker: string): FlockMarker {
  let touchedMs = performance.now();
  let touching: Promise<boolean> | undefined;
  let confirming: Promise<void> | undefined;
  let isReleased = false;
  /** Only one call runs at a time, because each call to a hanging volume occupies a thread of the pool. */
  const touch = (): Promise<boolean> => {
    const startMs = performance.now();
    touching ??= touchMarker(target, marker).then((isHeld) => {
      touching = undefined;
      if (isHeld) touchedMs = startMs;
      return isHeld;
    });
    return touching;
  };
  const confirmOnDisk = async (): Promise<void> => {
    // A call from before the pause proves nothing.
    await touching;
    const isHeld = await touch();
    confirming = undefined;
    if (isHeld || isReleased) return;
    const cause = 'a program without flock may have taken it while this one was suspended';
    const message = `the lock of ${target.path} is lost: ${marker} was deleted, so ${cause}`;
    throw Object.assign(new Error(message), { code: 'ELOCKLOST' });
  };
  const timer = setInterval(() => touching ?? touch(), touchMs).unref();
  return {
    confirm() {
      if (performance.now() - touchedMs >= staleMs / 2) confirming ??= confirmOnDisk();
      return confirming;
    },
    release() {
      isReleased = true;
      clearInterval(timer);
      return removeLockFile(marker);
    },
  };
}

/** @returns false if another program has deleted the marker */
async function touchMarker(target: LockTarget, marker: string): Promise<boolean> {
  try {
    await fs.promises.utimes(marker, new Date(), new Date());
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') return true;
    // A directory that was moved or deleted as a whole has not changed its owner.
    const found = await fs.promises.stat(target.path, { bigint: true }).catch(() => undefined);
    return found?.ino !== target.ino;
  }
}

/**
 * Tells whether a running program has marked a conflicting flock. After a crash of that program this takes a few
 * seconds.
 */
export async function hasFlockMarker(target: LockTarget, exclusive: boolean): Promise<boolean> {
  for (const marker of await conflictingMarkers(target, exclusive)) {
    if (await isTouched(marker)) return true;
    await removeLockFile(marker);
  }
  return false;
}

async function isTouched(marker: string): Promise<boolean> {
  const timeOf = () => fs.statSync(marker, { throwIfNoEntry: false })?.mtimeMs;
  const first = timeOf();
  for (let waitedMs = 0; waitedMs < staleMs; waitedMs += pollMs) {
    await setTimeout(pollMs);
    const time = timeOf();
    if (time === undefined || time !== first) return time !== undefined;
  }
  return false;
}

async function conflictingMarkers(target: LockTarget, exclusive: boolean): Promise<string[]> {
  const directory = path.dirname(target.path);
  const names = await fs.promises.readdir(directory).catch(() => []);
  return names.flatMap((name) => {
    const [, inode, kind] = namePattern.exec(name) ?? [];
    return inode === String(target.ino) && (exclusive || kind === 'x') ? [path.join(directory, name)] : [];
  });
}
