import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { run, waitUntil } from '@quorate/harness';
import { TIMEOUT_MS } from '../autopilot/machine.ts';
import type { BackupSite } from './backup-site.ts';
import { latestUsersFlags, restoreCluster } from './new-history.ts';
import { frequentSnapshots, logEntries, nextTimeline, reactionTimeoutMs, save, saveThree } from './progress.ts';
import { addUser, usersOf } from './requests.ts';
import type { BackupScenario } from './scenario.ts';
import { quorateProgram } from './target.ts';

const snapshotIndexes = { oldest: 0, middle: 1, newest: -1 };

async function reportMissingSnapshot(site: BackupSite, index: number): Promise<void> {
  const { target } = site;
  const machine = await site.startSingle();
  const before = await site.startJob(machine, [frequentSnapshots]);
  const [{ timeline }] = await saveThree(target, before, machine);
  await before.stop();
  // This job lists the target every 12 seconds, and nothing expires before its second listing.
  const job = await site.startJob(machine, ['--retention=48s']);
  await save(job, machine, 'last');
  assert.doesNotMatch(await target.run('list'), /missing/);
  rmSync(target.snapshots(timeline).at(index) as string);
  const hasWarned = () => logEntries(job, 'is missing').some(({ level }) => level === 'warn');
  // After a timeout, the comparison below reports all three results.
  await waitUntil('a warning', reactionTimeoutMs, hasWarned).catch(() => {});
  await job.stop();
  assert.deepEqual(
    {
      hasWarned: hasWarned(),
      isListed: (await target.run('list')).includes('missing'),
      verifyExit: (await target.tryRun('verify', '--all')).exit,
    },
    { hasWarned: true, isListed: true, verifyExit: 1 },
  );
  assert.deepEqual(await target.export(), { key: 'last' });
}

async function saveUsersAtStop(site: BackupSite): Promise<void> {
  const machine = await site.startSingle();
  const job = await site.startJob(machine);
  await save(job, machine, 'value');
  await addUser(machine, 'late');
  await job.stop();
  await restoreCluster(site, [machine], ...latestUsersFlags(site));
  assert.deepEqual(await usersOf(machine), ['late']);
}

async function refusePlainText(site: BackupSite): Promise<void> {
  const { target } = site;
  const machine = await site.startSingle();
  const identityFile = join(site.directory, 'secret.key');
  const { command, args } = quorateProgram();
  const { stdout: recipient } = await run(command, [...args, 'backup', 'keygen', identityFile]);
  const encrypting = await site.startJob(machine, [`--recipient=${recipient.trim()}`]);
  const { timeline } = await save(encrypting, machine, 'secret');
  await encrypting.stop();
  const files = target.allFiles();
  const refused = await site.startJob(machine);
  await waitUntil('the job to exit', TIMEOUT_MS, () => {
    assert.deepEqual(target.allFiles(), files, 'a job without --recipient writes into the encrypted target');
    return refused.exit !== undefined;
  });
  assert.notEqual(await refused.expectExit(), 0);
  assert.match(refused.log, /--recipient/);
  const allowed = await site.startJob(machine, ['--unencrypted']);
  await nextTimeline(allowed, timeline);
  await save(allowed, machine, 'public');
  assert.deepEqual(await target.export(), { key: 'public' });
  assert.deepEqual(await target.export(`--timeline=${timeline}`, `--identity-file=${identityFile}`), { key: 'secret' });
}

async function surviveHangUp(site: BackupSite): Promise<void> {
  const machine = await site.startSingle();
  const job = await site.startJob(machine);
  await save(job, machine, 'before');
  job.signal('SIGHUP');
  // A job that stops still saves the first of these values.
  for (const value of ['first', 'second', 'third']) await save(job, machine, value);
  await job.stop();
  assert.deepEqual(await site.target.export(), { key: 'third' });
}

export const gapScenarios: readonly BackupScenario[] = [
  ...Object.entries(snapshotIndexes).map(
    ([which, index]): BackupScenario => ({
      name: `gaps: the job, list and verify report that the ${which} snapshot is missing`,
      run: (site) => reportMissingSnapshot(site, index),
    }),
  ),
  { name: 'gaps: SIGTERM saves the last change of users', quickWith: 'quorate', run: saveUsersAtStop },
  {
    name: 'gaps: only --unencrypted writes plain text into an encrypted target',
    quickWith: 'etcd34',
    run: refusePlainText,
  },
  { name: 'gaps: SIGHUP does not end a job without a terminal', run: surviveHangUp },
];
