import fs from 'node:fs';
import path from 'node:path';
import { clearInterval, setInterval } from 'node:timers';
import { setTimeout } from 'node:timers/promises';
import { removeLockFile, uniqueLockPrefix } from './lock-files.ts';
import type { LockTarget } from './lock-target.ts';

/** A marker is named `.INODE-RANDOM-KIND.flock`. The kind is `x` (exclusive) or `s` (shared). */
const namePattern = /^\.(\d+)-[0-9a-f]+-([xs])\.flock$/;
const touchMs = 500;
const pollMs = 50;
const staleMs = 5_000;

/**
 * Shows a flock(2) to programs that cannot test for one, by a file whose time changes. A socket would be more exact, but many programs fail
 * to copy a directory that has one.
 * @returns the function that removes the marker
 */
export async function markFlock(target: LockTarget, exclusive: boolean): Promise<() => void> {
  // The caller has the flock, so the owners of these markers have ended.
  for (const marker of await conflictingMarkers(target, exclusive)) removeLockFile(marker);
  const marker = path.join(path.dirname(target.path), `${uniqueLockPrefix(target)}-${exclusive ? 'x' : 's'}.flock`);
  // A reader may not be allowed to write to the directory.
  await fs.promises.writeFile(marker, '').catch(() => undefined);
  const timer = setInterval(() => fs.utimes(marker, new Date(), new Date(), () => {}), touchMs).unref();
  return () => {
    clearInterval(timer);
    removeLockFile(marker);
  };
}

/** Tells whether a running program has marked a conflicting flock. After a crash of that program this takes a few seconds. */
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
