import assert from 'node:assert/strict';
import type { Options } from '../options.ts';
import type { BackupSite } from './backup-site.ts';
import { frequentSnapshots, moreSnapshots, save, saveThree } from './progress.ts';
import type { BackupScenario } from './scenario.ts';
import { timeFlag } from './wall-clock.ts';

async function continueEarlierBackup(site: BackupSite, { previous }: Options): Promise<void> {
  const { target, clock } = site;
  const machine = await site.startSingle();
  const before = await site.startJob(machine, [frequentSnapshots], { command: previous });
  const moments = await saveThree(target, before, machine);
  const [{ timeline }] = moments;
  const oldMs = clock.nowMs();
  await moreSnapshots(target, timeline);
  await before.stop();
  const job = await site.startJob(machine, [frequentSnapshots]);
  moments.push(await save(job, machine, 'upgraded'));
  const newMs = clock.nowMs();
  await moreSnapshots(target, timeline);
  await save(job, machine, 'last');
  await job.stop();
  assert.deepEqual(await target.timelines(), [timeline]);
  for (const { revision, value } of moments)
    assert.deepEqual(await target.export(`--revision=${revision}`), { key: value });
  assert.deepEqual(await target.export(timeFlag(oldMs)), { key: 'third' });
  assert.deepEqual(await target.export(timeFlag(newMs)), { key: 'upgraded' });
  assert.deepEqual(await target.export(), { key: 'last' });
  await target.run('verify', '--all');
}

export const upgradeScenarios: readonly BackupScenario[] = [
  {
    name: 'upgrade: the job continues the timeline of an earlier release',
    needsPrevious: true,
    run: continueEarlierBackup,
  },
];
