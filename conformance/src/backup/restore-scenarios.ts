import assert from 'node:assert/strict';
import type { Machine } from '../autopilot/machine.ts';
import { killAll, timingFlags } from '../autopilot/site.ts';
import type { Message } from '../grpc/services.ts';
import type { BackupSite } from './backup-site.ts';
import { addOthers, copyBackup } from './manual.ts';
import { restoreCluster, restoreMember, startRestored } from './new-history.ts';
import { frequentSnapshots, moreSnapshots, save } from './progress.ts';
import { request, revisionOf, write } from './requests.ts';
import type { BackupScenario } from './scenario.ts';

async function expectOneCluster(cluster: readonly Machine[], value: string): Promise<void> {
  const ids = new Set<unknown>();
  for (const machine of cluster) {
    assert.equal(await machine.get('key'), value);
    ids.add(((await request(machine, 'Maintenance.Status')).header as Message).cluster_id);
  }
  assert.equal(ids.size, 1);
}

async function raiseRevisionAgain(site: BackupSite, memberCount: 1 | 3): Promise<void> {
  const source = await site.startSingle();
  const job = await site.startJob(source);
  await save(job, source, 'saved');
  await job.stop();
  await source.stop();
  const cluster: readonly [Machine, ...Machine[]] = memberCount === 1 ? [source] : await site.addThree(timingFlags);
  let shown = 0;
  for (const round of ['first', 'second']) {
    await restoreCluster(site, cluster);
    await expectOneCluster(cluster, 'saved');
    const revision = await revisionOf(cluster[0]);
    assert.ok(revision > shown, `the ${round} restore begins at revision ${revision}, but clients have seen ${shown}`);
    shown = await write(cluster[0], 'not saved');
  }
}

async function followPrintedFlags(site: BackupSite): Promise<void> {
  const source = await site.startSingle();
  const job = await site.startJob(source, [frequentSnapshots]);
  const { timeline } = await save(job, source, 'saved');
  const cluster = await site.addThree(timingFlags);
  const [first, ...others] = cluster;
  const output = await restoreMember(site, first, cluster);
  const flags = /Restore the other members with: (.+)/.exec(output)?.[1] ?? assert.fail(output);
  for (const machine of others) {
    await moreSnapshots(site.target, timeline);
    await restoreMember(site, machine, cluster, ...flags.split(' '));
  }
  await job.stop();
  await startRestored(cluster);
  await expectOneCluster(cluster, 'saved');
}

/** Follows docs/production.md, with the paths and the URL of the site. */
async function followProductionPage(site: BackupSite): Promise<void> {
  const cluster = await site.startThree();
  const [first, ...others] = cluster;
  const job = await site.startJob(first);
  await save(job, first, 'saved');
  await job.stop();
  await write(first, 'not saved');
  await killAll(cluster);
  for (const machine of cluster) machine.kind = 'quorate';
  await first.recover(...copyBackup(site));
  await addOthers(first, others);
  await expectOneCluster(cluster, 'saved');
}

export const restoreScenarios: readonly BackupScenario[] = [
  {
    name: 'restore: a second restore of one member repeats no revision',
    quickWith: 'etcd37',
    run: (site) => raiseRevisionAgain(site, 1),
  },
  {
    name: 'restore: a second restore of three members repeats no revision',
    run: (site) => raiseRevisionAgain(site, 3),
  },
  { name: 'restore: the printed flags give one cluster id, also after a later snapshot', run: followPrintedFlags },
  {
    name: 'restore: the recipe for production restores three members',
    quickWith: 'quorate',
    run: followProductionPage,
  },
];
