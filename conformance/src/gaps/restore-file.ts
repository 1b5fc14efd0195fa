import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { renameSync } from 'node:fs';
import { join } from 'node:path';
import type { Machine } from '../autopilot/machine.ts';
import { ctl, restoreFlags, startAll, tryTool } from '../autopilot/site.ts';
import { revisionOf } from '../backup/requests.ts';

/** Saves a snapshot beside the directory of a member, and returns its path. */
export async function saveSnapshot(machine: Machine): Promise<string> {
  const path = `${machine.dataDir}-${randomUUID()}.db`;
  await ctl(machine, 'snapshot', 'save', path);
  return path;
}

/** Replaces a member by a cluster of one from a snapshot file. Returns the new revision. */
export async function restoreFile(machine: Machine, path: string, ...flags: readonly string[]): Promise<number> {
  await machine.kill();
  machine.removeData();
  const args = ['snapshot', 'restore', path, ...restoreFlags(machine, [machine]), ...flags];
  const { exit, stderr } = await tryTool('etcdutl', ...args);
  assert.equal(exit, 0, stderr);
  await startAll([machine]);
  return revisionOf(machine);
}

/** Restores the database of a stopped member, so that no write is lost although clients write all the time. */
export async function restoreWithoutLoss(machine: Machine): Promise<number> {
  await machine.stop();
  const oldDirectory = `${machine.dataDir}-${randomUUID()}`;
  renameSync(machine.dataDir, oldDirectory);
  return restoreFile(machine, join(oldDirectory, 'member', 'snap', 'db'), '--skip-hash-check');
}
