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
   * Throws if another program has taken this one for crashed. It uses the disk only after the process was suspended or
   * blocked.
   */
  readonly confirm: () => void;
  readonly release: () => void;
}

/**
 * Shows a flock(2) to programs that cannot test for one, by a file whose time changes. A socket would be more exact,
 * but many programs fail to copy a directory that has one.
 */
export async function markFlock(target: LockTarget, exclusive: boolean): Promise<FlockMarker> {
  // The caller has the flock, so the owners of these markers have ended.
  for (const marker of await conflictingMarkers(target, exclusive)) removeLockFile(marker);
  const marker = path.join(path.dirname(target.path), `${uniqueLockPrefix(target)}-${exclusive ? 'x' : 's'}.flock`);
  // A reader may not be allowed to write to the directory.
  const isMarked = await fs.promises.writeFile(marker, '').then(
    () => true,
    () => false,
  );
  let touchedMs = performance.now();
  const timer = setInterval(() => {
    const sinceMs = performance.now();
    fs.utimes(marker, new Date(), new Date(), (error) => {
      if (error === null) touchedMs = sinceMs;
    });
  }, touchMs).unref();
  return {
    confirm() {
      const nowMs = performance.now();
      if (!isMarked || nowMs - touchedMs < staleMs / 2) return;
      try {
        fs.utimesSync(marker, new Date(), new Date());
      } catch (error) {
        // A directory that was moved or deleted as a whole has not changed its owner.
        const isInPlace = fs.statSync(target.path, { bigint: true, throwIfNoEntry: false })?.ino === target.ino;
        if ((error as NodeJS.ErrnoException).code === 'ENOENT' && isInPlace) {
          const cause = 'a program without flock may have taken it while this one was suspended';
          const message = `the lock of ${target.path} is lost: ${marker} was deleted, so ${cause}`;
          throw Object.assign(new Error(message), { code: 'ELOCKLOST' });
        }
      }
      touchedMs = nowMs;
    },
    release() {
      clearInterval(timer);
      removeLockFile(marker);
    },
  };
}

/**
 * Tells whether a running program has marked a conflicting flock. After a crash of that program this takes a few
 * seconds.
 */
export async function hasFlockMarker(target: LockTarget, exclusive: boolean): Promise<boolean> {
  for (const marker of await conflictingMarkers(target, exclusive)) {
    if (await isTouched(marker)) return true;
    removeLockFile(marker);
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
