import assert from 'node:assert/strict';
import type { BackupJob } from '@quorate/bench/backup-job';
import type { Machine } from '../autopilot/machine.ts';
import type { BackupSite } from './backup-site.ts';
import { latestUsersFlags, restoreCluster, startEmpty } from './new-history.ts';
import { frequentSnapshots, moreSnapshots, nextTimeline, save } from './progress.ts';
import { addUser, request, usersOf, write } from './requests.ts';
import type { BackupScenario } from './scenario.ts';
import { parseExport } from './target.ts';
import { dayMs, hourMs, timeFlag } from './wall-clock.ts';

async function keepNewestUsers(site: BackupSite): Promise<void> {
  const { target, clock } = site;
  const machine = await site.startSingle();
  await addUser(machine, 'deleted');
  const job = await site.startJob(machine);
  const { timeline } = await save(job, machine, 'value');
  const known = target.snapshots(timeline);
  clock.jump(dayMs);
  await addUser(machine, 'kept');
  await moreSnapshots(target, timeline, 1, known);
  clock.jump(-dayMs);
  const knownAfterJump = target.snapshots(timeline);
  await request(machine, 'Auth.UserDelete', { name: 'deleted' });
  await moreSnapshots(target, timeline, 1, knownAfterJump);
  await job.stop();
  await restoreCluster(site, [machine], ...latestUsersFlags(site));
  assert.deepEqual(await usersOf(machine), ['kept']);
}

async function continueSnapshots(site: BackupSite): Promise<void> {
  const { target, clock } = site;
  const machine = await site.startSingle();
  clock.jump(dayMs);
  const before = await site.startJob(machine);
  const { timeline } = await save(before, machine, 'ahead');
  await before.stop();
  clock.jump(-dayMs);
  const job = await site.startJob(machine, [frequentSnapshots]);
  await save(job, machine, 'corrected');
  await moreSnapshots(target, timeline, 2);
  assert.deepEqual(await target.export(), { key: 'corrected' });
}

async function chooseLastTimeline(site: BackupSite): Promise<void> {
  const { target, clock } = site;
  const machine = await site.startSingle();
  clock.jump(dayMs);
  const before = await site.startJob(machine);
  await write(machine, 'early');
  const { timeline } = await save(before, machine, 'old');
  await before.stop();
  await startEmpty(machine);
  await write(machine, 'new');
  clock.jump(-dayMs);
  const job = await site.startJob(machine);
  const successor = await nextTimeline(job, timeline);
  await job.stop();
  assert.deepEqual(await target.exportLastChoice(), { key: 'new' });
  const restarted = await site.startJob(machine);
  assert.equal((await save(restarted, machine, 'newer')).timeline, successor);
  assert.deepEqual(await target.exportLastChoice(), { key: 'newer' });
}

/**
 * Saves a value, and returns a time at which the cluster had it, about two seconds from the changes before and after.
 */
async function holdValue(site: BackupSite, job: BackupJob, machine: Machine, value: string): Promise<number> {
  await save(job, machine, value);
  const savedMs = site.clock.nowMs();
  await job.waitFor('running for 4 seconds', () => site.clock.nowMs() > savedMs + 4000);
  return savedMs + 2000;
}

/** Returns the value of a time, or undefined if the command refuses the time. */
async function valueAt({ target }: BackupSite, timeMs: number): Promise<string | undefined> {
  const { exit, stdout, stderr } = await target.tryRun('export', timeFlag(timeMs));
  if (exit === 0) return parseExport(stdout).key ?? 'no key';
  assert.doesNotMatch(stderr, /TypeError|\n +at /);
  return undefined;
}

async function restoreTimesAroundJump(site: BackupSite): Promise<void> {
  const { clock } = site;
  const machine = await site.startSingle();
  const job = await site.startJob(machine);
  const beforeMs = await holdValue(site, job, machine, 'before');
  await save(job, machine, 'at the jump');
  clock.jump(hourMs);
  const aheadMs = await holdValue(site, job, machine, 'ahead');
  await save(job, machine, 'at the correction');
  clock.jump(-hourMs);
  const correctedMs = await holdValue(site, job, machine, 'corrected');
  await save(job, machine, 'last');
  await job.stop();
  assert.equal(await valueAt(site, beforeMs), 'before');
  // The command may refuse each of these times. The clock has skipped the last one.
  for (const [timeMs, expected] of [
    [aheadMs, 'ahead'],
    [correctedMs, 'corrected'],
    [beforeMs + hourMs / 2, 'at the jump'],
  ] as const) {
    const value = await valueAt(site, timeMs);
    assert.ok(value === undefined || value === expected, `the time of "${expected}" gives "${value}"`);
  }
}

async function refuseRepeatedTime(site: BackupSite, isBetweenRuns: boolean): Promise<void> {
  const { clock, target } = site;
  const machine = await site.startSingle();
  let job = await site.startJob(machine);
  const timeMs = await holdValue(site, job, machine, 'first pass');
  await save(job, machine, 'end of the first pass');
  assert.equal(await valueAt(site, timeMs), 'first pass');
  if (isBetweenRuns) {
    await job.stop();
    // The start of the job may take long, so the clock is set to its final time afterwards.
    clock.jump(-hourMs);
    job = await site.startJob(machine);
    await save(job, machine, 'restarted');
  }
  clock.jump(timeMs - 3000 - clock.nowMs());
  await holdValue(site, job, machine, 'second pass');
  await save(job, machine, 'last');
  await job.stop();
  const value = await valueAt(site, timeMs);
  assert.ok(value === undefined, `a time that the clock has shown twice gives "${value}"`);
  assert.deepEqual(await target.export(), { key: 'last' });
}

export const clockScenarios: readonly BackupScenario[] = [
  { name: 'clock: a user who is deleted after a jump does not come back', run: keepNewestUsers },
  { name: 'clock: snapshots continue after a run that was a day ahead', quickWith: 'etcd34', run: continueSnapshots },
  { name: 'clock: the latest timeline is the one that was begun last', quickWith: 'etcd37', run: chooseLastTimeline },
  { name: 'clock: --time gives no revision of another time', run: restoreTimesAroundJump },
  { name: 'clock: a time that one run has seen twice is refused', run: (site) => refuseRepeatedTime(site, false) },
  { name: 'clock: a time that two runs have seen is refused', run: (site) => refuseRepeatedTime(site, true) },
];
