import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, renameSync, rmSync, statfsSync, symlinkSync, writeFileSync } from 'node:fs';
import { startSeaweed } from '@quorate/backup/testing';
import type { CleanupStack } from '@quorate/base';
import { Target } from '../target.ts';

/** Begins a fault, and returns the function that ends it. */
export type StoreFault = () => () => void;
/** A target with the ways in which it can fail. */
export type Store = Readonly<{ target: Target; takeAway: StoreFault; fill?: StoreFault }>;

const tmpfsBytes = 4 * 2 ** 30;

export async function createS3Store(program: string, cleanup: CleanupStack): Promise<Store> {
  // The user's own settings for S3 could lead a command to another server.
  for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) delete process.env[name];
  const { pid, target, env } = cleanup.add(await startSeaweed(program), (seaweed) => seaweed.stop());
  const takeAway = () => {
    process.kill(pid, 'SIGSTOP');
    return () => process.kill(pid, 'SIGCONT');
  };
  return { target: new Target(`${target}/processes`, env), takeAway };
}

/** The store can become full only if the user may mount a tmpfs. */
export function createDirectoryStore(directory: string, cleanup: CleanupStack): Store {
  const volume = `${directory}/volume`;
  // The link changes in one step, so that the job cannot create a directory in its place.
  const linkTo = (name: string) => {
    symlinkSync(name, `${directory}/link.new`);
    renameSync(`${directory}/link.new`, `${directory}/link`);
  };
  const takeAway = () => {
    linkTo('no-directory');
    return () => linkTo('volume');
  };
  writeFileSync(`${directory}/no-directory`, '');
  mkdirSync(volume);
  linkTo('volume');
  const store = { target: new Target(`${directory}/link/target`, {}), takeAway };
  if (spawnSync('mount', ['-t', 'tmpfs', '-o', `size=${tmpfsBytes}`, 'tmpfs', volume]).status !== 0) return store;
  const unmount = () => void spawnSync('umount', ['--lazy', volume]);
  // After a signal this must precede the removal of the scratch directories.
  process.prependListener('exit', unmount);
  cleanup.add(volume, unmount);
  cleanup.add(volume, () => cpSync(volume, `${volume}-copy`, { recursive: true }));
  return { ...store, fill: () => fillVolume(volume) };
}

function fillVolume(volume: string): () => void {
  const resize = (bytes: number) => execFileSync('mount', ['-o', `remount,size=${bytes}`, volume]);
  const { blocks, bfree, bsize } = statfsSync(volume);
  // A tmpfs cannot shrink below its content, which the job extends meanwhile.
  const marginBytes = 32 * 2 ** 20;
  resize((blocks - bfree) * bsize + marginBytes);
  try {
    writeFileSync(`${volume}/filler`, Buffer.alloc(2 * marginBytes));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
  }
  return () => {
    rmSync(`${volume}/filler`);
    resize(tmpfsBytes);
  };
}
