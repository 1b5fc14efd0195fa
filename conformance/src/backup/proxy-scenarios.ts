import assert from 'node:assert/strict';
import { cpSync, renameSync } from 'node:fs';
import type { BackupJob } from '@quorate/bench/backup-job';
import { waitUntil } from '@quorate/testing/network';
import { killAll, startAll } from '../autopilot/site.ts';
import type { BackupSite } from './backup-site.ts';
import { reactionTimeoutMs } from './progress.ts';
import { write } from './requests.ts';
import type { BackupScenario } from './scenario.ts';

async function saveThroughProxy(site: BackupSite): Promise<void> {
  const { target } = site;
  const machine = await site.startSingle();
  const proxy = await site.startProxy(machine);
  const timelines = new Set<string>();
  const saveInOneTimeline = async (job: BackupJob, value: string) => {
    const revision = await write(machine, value);
    await job.waitFor(
      `saving revision ${revision}`,
      ({ timeline, savedRevision }) => {
        if (timeline !== '') timelines.add(timeline);
        assert.ok(timelines.size <= 1, `the job begins another timeline before it has saved "${value}"`);
        return savedRevision >= revision;
      },
      reactionTimeoutMs,
    );
    return revision;
  };
  const before = await site.startJob(proxy);
  const first = await saveInOneTimeline(before, 'first');
  for (const value of ['second', 'third']) await saveInOneTimeline(before, value);
  await before.stop();
  await write(machine, 'without a job');
  await saveInOneTimeline(await site.startJob(proxy), 'last');
  assert.deepEqual(await target.timelines(), [...timelines]);
  assert.deepEqual(await target.export(`--revision=${first}`), { key: 'first' });
  assert.deepEqual(await target.export(), { key: 'last' });
}

/** The proxy keeps the watch of the job open, and continues it in the other history. */
async function rollBackBehindProxy(site: BackupSite): Promise<void> {
  const machine = await site.startSingle();
  const copy = `${machine.dataDir}.copy`;
  await machine.stop();
  cpSync(machine.dataDir, copy, { recursive: true });
  await startAll([machine]);
  for (const key of ['new', 'new', 'later', 'later']) await machine.put(key, '1');
  await machine.stop();
  const swap = () => {
    renameSync(machine.dataDir, `${copy}.next`);
    renameSync(copy, machine.dataDir);
    renameSync(`${copy}.next`, copy);
  };
  swap();
  await startAll([machine]);
  const job = await site.startJob(await site.startProxy(machine));
  const save = async (value: string) => {
    const revision = await write(machine, value);
    await job.waitFor(`saving "${value}"`, ({ savedRevision }) => savedRevision >= revision, reactionTimeoutMs);
  };
  await machine.put('lost', '1');
  await save('before');
  await killAll([machine]);
  swap();
  await startAll([machine]);
  await save('after');
  assert.deepEqual(await site.target.exportLastChoice(), { key: 'after', later: '1', new: '1' });
}

async function refuseNamespace(site: BackupSite): Promise<void> {
  const job = await site.startJob(await site.startProxy(await site.startSingle(), ['--namespace=app/']));
  await waitUntil('the end of the job', reactionTimeoutMs, () => job.exit !== undefined);
  assert.equal(await job.expectExit(), 1);
  assert.match(job.log, /shows only a namespace/);
}

export const proxyScenarios: readonly BackupScenario[] = [
  { name: 'stalls: the job saves one timeline through the gRPC proxy', quickWith: 'etcd35', run: saveThroughProxy },
  { name: 'gaps: the job notices a rollback behind the gRPC proxy', run: rollBackBehindProxy },
  { name: 'stalls: the job refuses a gRPC proxy with a namespace', run: refuseNamespace },
];
