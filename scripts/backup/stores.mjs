// Provides a target together with the ways in which it can fail.
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, renameSync, rmSync, statfsSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { startSeaweed } from '@quorate/backup/testing';
import { directoryTarget, seaweedTarget } from '../../bench/dist/backup-target.js';

/** Begins a fault, and returns the function that ends it. @typedef {() => () => void} StoreFault */
/** @typedef {{ target: import('./command.mjs').BackupTarget, takeAway: StoreFault, fill?: StoreFault }} Store */
/** @typedef {import('@quorate/base').CleanupStack} CleanupStack */

const tmpfsBytes = 4 * 2 ** 30;

/** @param {string} program @param {CleanupStack} cleanup @returns {Promise<Store>} */
export async function createS3Store(program, cleanup) {
  const seaweed = await startSeaweed(program);
  const resume = () => void process.kill(seaweed.pid, 'SIGCONT');
  cleanup.add(seaweed, () => seaweed.stop());
  cleanup.add(seaweed, resume);
  return {
    target: seaweedTarget(seaweed, 'processes'),
    takeAway: () => {
      process.kill(seaweed.pid, 'SIGSTOP');
      return resume;
    },
  };
}

/**
 * The store can become full only if the user may mount a tmpfs.
 * @param {string} folder
 * @param {CleanupStack} cleanup
 * @returns {Store}
 */
export function createDirectoryStore(folder, cleanup) {
  const [volume, link] = [join(folder, 'volume'), join(folder, 'link')];
  /** Replaces the link in one step, so that the job cannot create a directory in its place. @param {string} path */
  const linkTo = (path) => {
    symlinkSync(path, `${link}.new`);
    renameSync(`${link}.new`, link);
  };
  mkdirSync(volume);
  linkTo(volume);
  const store = {
    target: directoryTarget(join(link, 'target')),
    takeAway: () => {
      writeFileSync(join(folder, 'no-directory'), '');
      linkTo(join(folder, 'no-directory'));
      return () => linkTo(volume);
    },
  };
  if (spawnSync('mount', ['-t', 'tmpfs', '-o', `size=${tmpfsBytes}`, 'tmpfs', volume]).status !== 0) return store;
  cleanup.add(volume, () => {
    try {
      if (process.exitCode === 1) cpSync(volume, join(folder, 'volume-copy'), { recursive: true });
    } finally {
      execFileSync('umount', ['--lazy', volume]);
    }
  });
  return { ...store, fill: () => fillVolume(volume) };
}

/** @param {string} volume */
function fillVolume(volume) {
  const resize = (/** @type {number} */ bytes) => execFileSync('mount', ['-o', `remount,size=${bytes}`, volume]);
  const { blocks, bfree, bsize } = statfsSync(volume);
  // A tmpfs cannot shrink below its content, which the job extends meanwhile.
  const marginBytes = 32 * 2 ** 20;
  resize((blocks - bfree) * bsize + marginBytes);
  const filler = join(volume, 'filler');
  try {
    writeFileSync(filler, Buffer.alloc(2 * marginBytes));
  } catch (error) {
    if (/** @type {NodeJS.ErrnoException} */ (error).code !== 'ENOSPC') throw error;
  }
  return () => {
    rmSync(filler);
    resize(tmpfsBytes);
  };
}
