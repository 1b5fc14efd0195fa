// Takes the steps of a restore from docs/production.md, with the paths and the URLs of a site.
import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import type { Machine } from '../autopilot/machine.ts';
import { startAll, whenWhole } from '../autopilot/site.ts';
import { Page } from '../lab/page.ts';
import type { BackupSite } from './backup-site.ts';

/** Returns the flags of the first `quorate recover` in a page that begins with this flag. */
export const recoverFlags = (page: string, flag: string): string[] =>
  new Page(page).inline(`quorate recover ${flag}`).split(' ').slice(2);

/** Copies the backup to the member's machine, and returns the flags that restore the copy. */
export function copyBackup({ directory, target }: BackupSite): string[] {
  const command = new Page('production').inline('rsync -a /var/lib/quorate-backup/');
  const path = /^rsync -a \S+\/ root@m1:(\S+)\/$/.exec(command)?.[1] ?? assert.fail(command);
  cpSync(target.location, join(directory, path), { recursive: true });
  return recoverFlags('production', '--keep=/').map((word) => word.replace('=/', `=${directory}/`));
}

/** Starts the recovered member, and lets the other members join it one at a time. */
export async function addOthers(first: Machine, others: readonly Machine[]): Promise<void> {
  await startAll([first]);
  const flags = recoverFlags('production', '--keep=https').map((word) => word.replace(/https:.*/, first.peerUrl));
  for (const [i, machine] of others.entries()) {
    await machine.recover(...flags);
    machine.start();
    await whenWhole([first, ...others.slice(0, i + 1)]);
  }
}
