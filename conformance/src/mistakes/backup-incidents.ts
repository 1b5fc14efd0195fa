import assert from 'node:assert/strict';
import type { BackupJob } from '@quorate/bench/backup-job';
import { run, type ServerKind } from '@quorate/harness';
import { type Machine, TIMEOUT_MS } from '../autopilot/machine.ts';
import type { Scenario } from '../autopilot/scenario.ts';
import { killAll, startAll } from '../autopilot/site.ts';
import type { BackupSite } from '../backup/backup-site.ts';
import { addOthers, copyBackup, recoverFlags } from '../backup/manual.ts';
import { frequentSnapshots, moreSnapshots, nextTimeline, save } from '../backup/progress.ts';
import { addUser, request, revisionOf, usersOf } from '../backup/requests.ts';
import { quorateProgram } from '../backup/target.ts';
import { countKeys, putKeys } from './support.ts';

/** Runs the command that a refusal has printed below a line, unchanged and in a shell. */
async function runChoice(output: string, line: RegExp): Promise<void> {
  const lines = output.split('\n');
  const printed = lines[lines.findIndex((one) => line.test(one)) + 1] ?? '';
  assert.match(printed, /^ {2}quorate recover /, output);
  const { command, args } = quorateProgram();
  const script = `quorate() { ${[command, ...args].map((word) => `'${word}'`).join(' ')} "$@"; }\n${printed}`;
  const { exit, stdout, stderr } = await run('sh', ['-c', script], { timeoutMs: TIMEOUT_MS });
  assert.equal(exit, 0, stdout + stderr);
}

async function refusal(machine: Machine, flags: readonly string[]): Promise<string> {
  const { exit, stdout, stderr } = await machine.tryRecover(['--yes', ...flags]);
  assert.equal(exit, 1, stdout + stderr);
  return stdout + stderr;
}

async function loseVolume(site: BackupSite): Promise<void> {
  const member = await site.startSingle();
  const job = await site.startJob(member);
  await putKeys(member, 'order', 5);
  const { timeline, revision } = await save(job, member, 'saved');
  await member.kill();
  member.removeData();
  await startAll([member]);
  await nextTimeline(job, timeline);
  await save(job, member, 'written to the empty cluster');
  await member.stop();
  await runChoice(await refusal(member, copyBackup(site)), new RegExp(`^For .*${timeline}`));
  await startAll([member]);
  assert.deepEqual([await countKeys(member, 'order'), await member.get('key')], [5, 'saved']);
  assert.ok((await revisionOf(member)) > revision);
}

/** Lets the first two members lose their disks, and follows docs/recovery.md on the third. */
async function recoverSurvivor(site: BackupSite, job: BackupJob, cluster: readonly Machine[]): Promise<string> {
  const [first, second, survivor] = cluster as [Machine, Machine, Machine];
  await killAll(cluster);
  await job.kill();
  for (const machine of [first, second]) machine.removeData();
  for (const machine of cluster) machine.kind = 'quorate';
  const flags = recoverFlags('recovery', '--backup').map((word) => word.replace('LOCATION', site.target.location));
  const output = await survivor.recover(...flags);
  await addOthers(survivor, [first, second]);
  return output;
}

async function loseMajority(site: BackupSite, kind: ServerKind): Promise<void> {
  const cluster = await site.startThree(kind);
  const [first, , survivor] = cluster;
  const job = await site.startJob(first, [frequentSnapshots]);
  await addUser(first, 'former');
  const { timeline } = await save(job, survivor, 'early');
  await moreSnapshots(site.target, timeline);
  await survivor.stop();
  await putKeys(first, 'order', 30);
  await request(first, 'Auth.UserDelete', { name: 'former' });
  const { ID: lease } = await request(first, 'Lease.LeaseGrant', { TTL: 600 });
  await request(first, 'KV.Put', { key: Buffer.from('leased'), lease });
  // The last snapshot then lacks the revision at which the survivor has stopped.
  await request(first, 'KV.Compact', { revision: await revisionOf(first), physical: true });
  await moreSnapshots(site.target, timeline, 2);
  const { revision } = await save(job, first, 'late');
  assert.match(await recoverSurvivor(site, job, cluster), new RegExp(`Plan: restore revision ${revision} of`));
  for (const machine of cluster) assert.equal(await countKeys(machine, 'order'), 30);
  assert.deepEqual([await first.get('key'), await usersOf(first)], ['late', []]);
  const { keys } = await request(first, 'Lease.LeaseTimeToLive', { ID: lease, keys: true });
  assert.equal(String(keys), 'leased');
}

async function loseMajorityAfterJob(site: BackupSite): Promise<void> {
  const cluster = await site.startThree();
  const job = await site.startJob(cluster[0]);
  await save(job, cluster[2], 'saved');
  await job.stop();
  await putKeys(cluster[2], 'order', 30);
  assert.match(await recoverSurvivor(site, job, cluster), /Plan: continue with the data/);
  assert.equal(await countKeys(cluster[0], 'order'), 30);
}

/** The other cluster has the same cluster id, because it has the same flags. */
async function nameWrongBackup(site: BackupSite): Promise<void> {
  const member = await site.startSingle();
  const job = await site.startJob(member);
  await putKeys(member, 'other', 5);
  await save(job, member, 'other');
  await job.stop();
  await member.stop();
  member.removeData();
  await startAll([member]);
  await member.put('key', 'own');
  await member.stop();
  const output = await refusal(member, [`--backup=${site.target.location}`]);
  await runChoice(output, /^This command continues with/);
  await startAll([member]);
  assert.equal(await member.get('key'), 'own');
  await member.stop();
  await runChoice(output, /^This command restores the backup/);
  await startAll([member]);
  assert.equal(await member.get('key'), 'other');
}

export const backupIncidents: readonly Scenario<BackupSite>[] = [
  {
    name: 'backup: a member loses its volume, starts empty, and is restored by production.md',
    isQuick: true,
    run: loseVolume,
  },
  ...(['quorate', 'etcd37'] as const).map((kind) => ({
    name: `backup: two of three disks are lost, and the survivor was behind (${kind})`,
    isQuick: kind === 'quorate',
    needs: [kind],
    run: (site: BackupSite) => loseMajority(site, kind),
  })),
  { name: 'backup: two of three disks are lost, and the backup was behind', run: loseMajorityAfterJob },
  { name: 'backup: the backup of another history stops the recovery, and both choices work', run: nameWrongBackup },
];
