import assert from 'node:assert/strict';
import { cpSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import type { BackupJob } from '@quorate/bench/backup-job';
import { waitUntil } from '@quorate/harness';
import type { Machine } from '../autopilot/machine.ts';
import { startAll } from '../autopilot/site.ts';
import type { BackupSite } from './backup-site.ts';
import { oneRetention } from './expiry.ts';
import { frequentSnapshots, moreSnapshots, nextTimeline, reactionTimeoutMs, save } from './progress.ts';
import { write } from './requests.ts';
import type { BackupScenario } from './scenario.ts';
import { dayMs } from './wall-clock.ts';

/** A job with this retention lists the target every second. */
const jobFlags = [frequentSnapshots, '--retention=4s'];

interface Side {
  readonly machine: Machine;
  readonly job: BackupJob;
  readonly timeline: string;
}

/** Lets the jobs of two clusters with equal ids write to the target at the same time. */
async function overlap(site: BackupSite): Promise<[Side, Side]> {
  const machine = await site.startSingle();
  const twin = await site.addTwin(machine);
  await startAll([twin]);
  await write(twin, 'start of two');
  const job = await site.startJob(machine, jobFlags);
  const { timeline } = await save(job, machine, 'start of one');
  const twinJob = await site.startJob(twin, jobFlags);
  const twinTimeline = await nextTimeline(twinJob, timeline);
  await moreSnapshots(site.target, twinTimeline, 2);
  await Promise.all([save(job, machine, 'one'), save(twinJob, twin, 'two')]);
  return [
    { machine, job, timeline },
    { machine: twin, job: twinJob, timeline: twinTimeline },
  ];
}

async function expectChoice({ target, directory }: BackupSite, when: string): Promise<void> {
  const dataDir = join(directory, 'restored');
  for (const args of [['export'], ['restore', `--data-dir=${dataDir}`]]) {
    const { exit, stdout, stderr } = await target.tryRun(...args);
    const isRefused = exit !== 0 && stderr.match(/^ {2}quorate backup .* --timeline=\S+$/gm)?.length === 2;
    assert.ok(isRefused, `${when}, ${args[0]} exits with ${exit} and does not ask for a timeline: ${stdout}${stderr}`);
  }
  assert.ok(!existsSync(join(dataDir, 'member')));
}

async function askForTimeline(site: BackupSite): Promise<void> {
  const { target } = site;
  const [one, two] = await overlap(site);
  await expectChoice(site, 'while both jobs run');
  await one.job.stop();
  site.clock.jump(dayMs);
  await save(two.job, two.machine, 'two, later');
  await expectChoice(site, 'a day after one job has stopped');
  for (let round = 0; round < 2; round++) await oneRetention(target, two.timeline);
  await two.job.stop();
  await expectChoice(site, 'two retentions after one job has stopped');
  assert.deepEqual(await target.export(`--timeline=${one.timeline}`), { key: 'one' });
  assert.deepEqual(await target.export(`--timeline=${two.timeline}`), { key: 'two, later' });
}

async function continueOwnTimeline(site: BackupSite): Promise<void> {
  const sides = await overlap(site);
  for (const { job } of sides) await job.stop();
  // Each job restarts after the other one has written last.
  for (const { machine, timeline } of sides) {
    const job = await site.startJob(machine);
    const saved = await save(job, machine, `${machine.name} again`);
    assert.equal(saved.timeline, timeline, `the job has left ${timeline} for ${saved.timeline}`);
    await job.stop();
    assert.deepEqual(await site.target.export(`--timeline=${timeline}`), { key: saved.value });
  }
  assert.equal((await site.target.timelines()).length, 2);
}

async function separateClones(site: BackupSite): Promise<void> {
  const machine = await site.startSingle();
  const before = await site.startJob(machine);
  const common = await save(before, machine, 'common');
  await before.stop();
  await machine.stop();
  const clone = await site.addTwin(machine);
  cpSync(machine.dataDir, clone.dataDir, { recursive: true });
  await Promise.all([startAll([machine]), startAll([clone])]);
  const sides = await Promise.all(
    [machine, clone].map(async (each) => {
      const job = await site.startJob(each, ['--retention=12s']);
      await job.whenSaved(common.revision, reactionTimeoutMs);
      return { each, job };
    }),
  );
  await Promise.all(sides.map(({ each }) => write(each, `${each.name} differs`)));
  // One of the jobs may keep the common timeline.
  await waitUntil('a timeline for each clone', reactionTimeoutMs, async () => {
    const [one, two] = await Promise.all(sides.map(({ job }) => job.health()));
    return one?.healthy === true && two?.healthy === true && one.timeline !== two.timeline;
  });
  for (const { each, job } of sides) {
    const { timeline, value } = await save(job, each, `last of ${each.name}`);
    assert.deepEqual(await site.target.export(`--timeline=${timeline}`), { key: value });
  }
  await expectChoice(site, 'after the clones have diverged');
}

export const sharedTargetScenarios: readonly BackupScenario[] = [
  { name: 'equal ids: the user chooses between timelines that have overlapped', run: askForTimeline },
  { name: 'equal ids: a restarted job continues its own timeline', quickWith: 'etcd35', run: continueOwnTimeline },
  { name: 'equal ids: the jobs of two clones each get a timeline of their own', run: separateClones },
];
