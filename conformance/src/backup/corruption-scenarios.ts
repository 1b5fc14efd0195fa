import assert from 'node:assert/strict';
import type { BackupJob } from '@quorate/bench/backup-job';
import { waitUntil } from '@quorate/harness';
import { rotValue } from '../autopilot/files.ts';
import { type Machine, TIMEOUT_MS } from '../autopilot/machine.ts';
import { startAll, type Three } from '../autopilot/site.ts';
import type { BackupSite } from './backup-site.ts';
import { frequentSnapshots, logEntries, moreSnapshots, reactionTimeoutMs } from './progress.ts';
import { request, revisionOf } from './requests.ts';
import type { BackupScenario } from './scenario.ts';

const value = 'a value that rots';

/** Writes the value and one more key, because a job compares the last revision and would notice a damage there. */
async function writeValue(machine: Machine): Promise<number> {
  await machine.put('key', value);
  await machine.put('later', 'intact');
  return revisionOf(machine);
}

/** Changes the value in the database of the first member. */
async function corruptFirst(machines: Three): Promise<void> {
  const [corrupt] = machines;
  await corrupt.stop();
  rotValue(corrupt, value);
  await startAll(machines);
  assert.equal(await corrupt.get('key'), value.toUpperCase());
}

/** Raises the alarm as the corruption check of the leader does. The scenario thereby chooses the moment. */
async function raiseAlarm(corrupt: Machine): Promise<void> {
  const [activate, corruptType] = [1, 2];
  const memberID = (await corrupt.status())?.memberId;
  await request(corrupt, 'Maintenance.Alarm', { action: activate, memberID, alarm: corruptType });
}

/** Returns an endpoint that no member advertises. A job finds no further members through such an endpoint. */
async function behindProxy(site: BackupSite, machine: Machine): Promise<string> {
  const link = await site.blockedLink(machine);
  link.unblock();
  return `127.0.0.1:${link.port}`;
}

async function useAnotherMember(site: BackupSite): Promise<void> {
  const { target } = site;
  const machines = await site.startThree();
  const [corrupt, good] = machines;
  const revision = await writeValue(corrupt);
  await corruptFirst(machines);
  // The job takes any endpoint that responds, so only the corrupt member responds at first.
  const link = await site.blockedLink(good);
  const job = await site.startJob({ endpoint: `${await behindProxy(site, corrupt)},127.0.0.1:${link.port}` });
  await job.whenSaved(revision);
  link.unblock();
  assert.deepEqual(await target.export('key'), { key: value.toUpperCase() });
  const snapshotCount = () => logEntries(job, 'saved a snapshot').length;
  const countBefore = snapshotCount();
  await raiseAlarm(corrupt);
  await waitUntil('a snapshot of another member', reactionTimeoutMs, () => snapshotCount() > countBefore);
  await job.waitFor('good health', ({ httpStatus }) => httpStatus === 200, reactionTimeoutMs);
  await job.stop();
  assert.deepEqual(await target.export('key'), { key: value });
  await target.run('verify');
}

interface Stuck {
  readonly job: BackupJob;
  /** The snapshots and hashes from before the corruption. */
  readonly goodFiles: readonly string[];
}

const snapshotsAndHashes = ({ target }: BackupSite): string[] =>
  target.allFiles().filter((path) => /\.(db|hash)$/.test(path));

/** Makes a good backup, and then runs a job that knows only a member with an alarm. */
async function runWithCorruptMember(site: BackupSite, flags: readonly string[]): Promise<Stuck> {
  const machines = await site.startThree();
  const [corrupt, good] = machines;
  const revision = await writeValue(corrupt);
  const before = await site.startJob(corrupt);
  await before.whenSaved(revision);
  await waitUntil('a hash', TIMEOUT_MS, () => site.target.allFiles().some((path) => path.endsWith('.hash')));
  await before.stop();
  const goodFiles = snapshotsAndHashes(site);
  await corruptFirst(machines);
  await raiseAlarm(corrupt);
  const job = await site.startJob({ endpoint: await behindProxy(site, corrupt) }, flags);
  await job.waitFor('any health', () => true);
  // The snapshots of a job on a good member show that the first job has had the time for some too.
  const target = site.newTarget('witness');
  const witness = await site.startJob(good, [frequentSnapshots], { target });
  await moreSnapshots(target, (await witness.whenSaved(revision, reactionTimeoutMs)).timeline, 2);
  return { job, goodFiles };
}

async function reportAlarm(site: BackupSite): Promise<void> {
  const { job, goodFiles } = await runWithCorruptMember(site, [frequentSnapshots]);
  const health = await job.health();
  assert.deepEqual(
    {
      httpStatus: health?.httpStatus,
      namesAlarm: health?.problem?.includes('CORRUPT') === true,
      newFiles: snapshotsAndHashes(site).filter((path) => !goodFiles.includes(path)).length,
      content: await site.target.export('key'),
    },
    { httpStatus: 503, namesAlarm: true, newFiles: 0, content: { key: value } },
  );
}

async function trustGoodSnapshot(site: BackupSite): Promise<void> {
  await runWithCorruptMember(site, []);
  await site.target.run('verify', '--all');
}

export const corruptionScenarios: readonly BackupScenario[] = [
  { name: 'alarm: the job saves a snapshot from another member', run: useAnotherMember },
  {
    name: 'alarm: a job without another member is unhealthy and saves no snapshot or hash',
    quickWith: 'etcd37',
    run: reportAlarm,
  },
  { name: 'alarm: verify does not blame the good snapshot', run: trustGoodSnapshot },
];
