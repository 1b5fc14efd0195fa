import assert from 'node:assert/strict';
import { waitUntil } from '@quorate/harness';
import { type Machine, TIMEOUT_MS } from '../autopilot/machine.ts';
import { killAll, restoreFlags, startAll } from '../autopilot/site.ts';
import type { BackupSite } from './backup-site.ts';

/** Replaces the directory of a member by a restore, and returns the output of the command. */
export async function restoreMember(
  { target }: BackupSite,
  machine: Machine,
  cluster: readonly Machine[],
  ...flags: readonly string[]
): Promise<string> {
  await machine.stop();
  machine.removeData();
  // Of etcd's releases, only 3.7 starts from a restored directory.
  if (machine.kind !== 'etcd37') machine.kind = 'quorate';
  return target.run('restore', ...restoreFlags(machine, cluster), ...flags);
}

/**
 * Stops a cluster, restores the first member, then the others with the flags that it has printed, and starts the
 * members.
 */
export async function restoreCluster(
  site: BackupSite,
  cluster: readonly Machine[],
  ...flags: readonly string[]
): Promise<void> {
  await killAll(cluster);
  let given = flags;
  for (const machine of cluster) {
    const output = await restoreMember(site, machine, cluster, ...given);
    given = /^Restore the other members with: (.*)$/m.exec(output)?.[1]?.split(' ') ?? given;
  }
  await startRestored(cluster);
}

/** Starts restored members, and fails early if they reject each other. */
export async function startRestored(cluster: readonly Machine[]): Promise<void> {
  for (const machine of cluster) machine.start();
  await waitUntil('the restored members to serve', TIMEOUT_MS, async () => {
    for (const { name, log } of cluster)
      assert.ok(!/cluster ID mismatch/i.test(log), `${name} has another cluster id than its peers`);
    return (await Promise.all(cluster.map((machine) => machine.isHealthy()))).every(Boolean);
  });
}

/** Restarts a single member without its data. */
export async function startEmpty(machine: Machine, ...flags: readonly string[]): Promise<void> {
  await machine.stop();
  machine.removeData();
  machine.start(...flags);
  await startAll([machine]);
}

/** etcd 3.4 does not report each change of its users, so a restore of its users needs a choice. */
export const latestUsersFlags = ({ kind }: BackupSite): string[] => (kind === 'etcd34' ? ['--users-from=latest'] : []);
