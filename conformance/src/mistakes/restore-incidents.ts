import assert from 'node:assert/strict';
import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { type RunResult, run, scratchDir } from '@quorate/harness';
import { shellWord } from '@quorate/text-formats';
import { type Machine, TIMEOUT_MS } from '../autopilot/machine.ts';
import { runScenarios } from '../autopilot/run-scenarios.ts';
import { killAll, restoreFlags, startAll, timingFlags, whenWhole } from '../autopilot/site.ts';
import { BackupSite } from '../backup/backup-site.ts';
import { startEmpty, startRestored } from '../backup/new-history.ts';
import { nextTimeline, save } from '../backup/progress.ts';
import { addUser, request, revisionOf, usersOf, write } from '../backup/requests.ts';
import { type BackupScenario, withEachServer } from '../backup/scenario.ts';
import { quorateProgram } from '../backup/target.ts';
import { Page } from '../lab/page.ts';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';

/** Runs a line in a shell, as an operator does who has copied it. */
function type({ target }: BackupSite, line: string): Promise<RunResult> {
  const { command, args } = quorateProgram();
  const script = `quorate() { ${[command, ...args].map(shellWord).join(' ')} "$@"; }\n${line}`;
  return run('sh', ['-c', script], { env: target.env, timeoutMs: 2 * TIMEOUT_MS });
}

async function succeed(site: BackupSite, line: string): Promise<string> {
  const { exit, stdout, stderr } = await type(site, line);
  assert.equal(exit, 0, `${line}\n${stderr}`);
  return stdout;
}

/** Runs a command that must stop. @returns the command that it prints below the matching choice */
async function choose(site: BackupSite, line: string, choice: RegExp): Promise<string> {
  const { exit, stdout, stderr } = await type(site, line);
  assert.deepEqual([exit, stdout], [1, ''], stderr);
  const choices = [...stderr.matchAll(/^For (.*):\n {2}(.*)$/gm)];
  return choices.find(([, effect = '']) => choice.test(effect))?.[2] ?? assert.fail(stderr);
}

/** Gives a stopped member a new ext4 volume. */
async function replaceVolume(machine: Machine): Promise<void> {
  await machine.stop();
  machine.removeData();
  mkdirSync(join(machine.dataDir, 'lost+found'), { recursive: true });
}

/** Returns the manual's command, with the target of the site and the flags of a single member. */
function backupRestore({ target }: BackupSite, machine: Machine): string {
  const [command = ''] = new Page('backup').take('When a restore stops').split('\n');
  const own = command.replace('$ ', '').replace('/var/backups/etcd', target.location);
  return own.replace('--data-dir=restored', restoreFlags(machine, [machine]).join(' '));
}

function snapshotRestore(file: string, machine: Machine, cluster: readonly Machine[]): string {
  const command = new Page('recovery').inline('snapshot restore FILE').replace('FILE', file);
  return command.replace('--data-dir=DIRECTORY', restoreFlags(machine, cluster).join(' '));
}

/** Runs the first restore of several members. @returns the flags that it prints for all members */
async function printedBump(site: BackupSite, line: string): Promise<string> {
  const { exit, stderr } = await type(site, line);
  assert.notEqual(exit, 0);
  return /--bump-revision=\d+/.exec(stderr)?.[0] ?? assert.fail(stderr);
}

async function restoreBackupAfterSnapshot(site: BackupSite): Promise<void> {
  const machine = await site.startSingle();
  const job = await site.startJob(machine);
  await save(job, machine, 'saved');
  await job.stop();
  const file = join(site.directory, 'snapshot.db');
  await succeed(site, `quorate ctl --endpoints=${machine.endpoint} snapshot save ${file}`);
  const restores = [
    () => machine.recover(`--keep=${file}`),
    () => machine.recover(`--keep=${site.target.location}`),
    () => succeed(site, snapshotRestore(file, machine, [machine])),
    () => succeed(site, backupRestore(site, machine)),
  ];
  let seen = 0;
  for (const restore of restores) {
    await replaceVolume(machine);
    await restore();
    await startAll([machine]);
    assert.ok((await revisionOf(machine)) > seen);
    seen = await write(machine, 'not saved');
  }
}

async function restoreAfterEmptyStart(site: BackupSite): Promise<void> {
  const machine = await site.startSingle();
  const job = await site.startJob(machine);
  const { timeline } = await save(job, machine, 'saved');
  await startEmpty(machine);
  const empty = await nextTimeline(job, timeline);
  await replaceVolume(machine);
  const from = `--from=${site.target.location}`;
  assert.match(await succeed(site, `quorate backup list ${from}`), /with 1 key at the end, wiped.*with 0 keys/s);
  assert.match(await succeed(site, await choose(site, `quorate backup export ${from}`, /earlier/)), /"saved"/);
  const command = await choose(site, backupRestore(site, machine), /earlier/);
  assert.ok(!existsSync(join(machine.dataDir, 'member')));
  await succeed(site, command);
  await startAll([machine]);
  assert.equal(await machine.get('key'), 'saved');

  // The operator has chosen once, so the next restore does not ask again.
  await nextTimeline(job, empty);
  await save(job, machine, 'after the restore');
  await job.stop();
  await replaceVolume(machine);
  await succeed(site, backupRestore(site, machine));
  await startAll([machine]);
  assert.equal(await machine.get('key'), 'after the restore');
}

async function restoreBeforeDeletedUser(site: BackupSite): Promise<void> {
  const machine = await site.startSingle();
  for (const name of ['leaver', 'root']) await addUser(machine, name);
  const job = await site.startJob(machine);
  const { revision } = await save(job, machine, 'wanted');
  await save(job, machine, 'unwanted');
  await request(machine, 'Auth.UserDelete', { name: 'leaver' });
  await job.stop();
  for (const [choice, users] of [
    [/latest users/, ['root']],
    [/deleted later/, ['leaver', 'root']],
  ] as const) {
    await replaceVolume(machine);
    await succeed(site, await choose(site, `${backupRestore(site, machine)} --revision=${revision}`, choice));
    await startAll([machine]);
    assert.deepEqual([await machine.get('key'), await usersOf(machine)], ['wanted', users]);
  }
}

async function restoreSnapshotUnderWatcher(site: BackupSite): Promise<void> {
  const source = await site.startSingle();
  const file = join(site.directory, 'snapshot.db');
  await write(source, 'saved');
  await succeed(site, `quorate ctl --endpoints=${source.endpoint} snapshot save ${file}`);
  const original = await write(source, 'not saved');
  const restore = async (cluster: readonly [Machine, ...Machine[]], seen: number) => {
    await killAll(cluster);
    for (const machine of cluster) await replaceVolume(machine);
    const flags = cluster.length > 1 ? await printedBump(site, snapshotRestore(file, cluster[0], cluster)) : '';
    // etcd cannot see the gap of a restore.
    const mark = site.kind === 'quorate' ? '' : '--mark-compacted';
    for (const machine of cluster) await succeed(site, `${snapshotRestore(file, machine, cluster)} ${flags} ${mark}`);
    await startRestored(cluster);
    const revisions = await Promise.all(cluster.map(revisionOf));
    assert.ok(new Set(revisions).size === 1 && Math.min(...revisions) > seen, `${revisions} follow ${seen}`);
    const watch = await type(site, `quorate ctl --endpoints=${cluster[0].endpoint} watch key --rev=${seen + 1}`);
    assert.match(watch.stderr, /required revision has been compacted/);
    assert.equal(await cluster[0].get('key'), 'saved');
    return write(cluster[0], 'not saved');
  };
  await restore([source], await restore([source], original));
  await source.stop();
  const three = await site.addThree(timingFlags);
  await restore(three, await restore(three, original));
}

async function restoreDatabaseAfterKill(site: BackupSite): Promise<void> {
  // No checkpoint has the writes.
  const machine = await site.startSingle('--backend-batch-interval=1h');
  for (let i = 1; i <= 20; i++) await machine.put(`key${i}`, 'acknowledged');
  await machine.kill();
  const file = join(machine.dataDir, 'member/snap/db');
  const restored = await site.add();
  restored.flags = timingFlags;
  await succeed(site, `${snapshotRestore(file, restored, [restored])} --skip-hash-check`);
  await startAll([restored]);
  for (let i = 1; i <= 20; i++) assert.equal(await restored.get(`key${i}`), 'acknowledged');
}

async function restoreOnlyOneMember(site: BackupSite): Promise<void> {
  const cluster = await site.startThree();
  const [first, second] = cluster;
  const file = join(site.directory, 'snapshot.db');
  await succeed(site, `quorate ctl --endpoints=${first.endpoint} snapshot save ${file}`);
  await write(first, 'later');
  await replaceVolume(first);
  const command = snapshotRestore(file, first, cluster);
  const bump = await printedBump(site, command);
  // With a gap, the member has other ids, so that it rejects members which were restored with a compaction.
  await succeed(site, `${command} ${bump}`);
  first.start();
  await first.expectLog(/cluster ID mismatch/);
  assert.equal(await first.isHealthy(), false);
  await replaceVolume(first);
  await succeed(site, `${command} ${bump} --mark-compacted`);
  first.start();
  await first.expectLog(/was restored from a backup, but other members still run/);
  assert.equal(await first.server?.child.expectExit(), 1);
  await first.recover(`--keep=${second.peerUrl}`);
  first.start();
  await whenWhole(cluster);
  assert.equal(await first.get('key'), 'later');
}

const incidents: readonly BackupScenario[] = [
  { name: 'restore: a member has started empty', quickWith: 'quorate', run: restoreAfterEmptyStart },
  { name: 'restore: backups and snapshots are restored in turn', run: restoreBackupAfterSnapshot },
  { name: 'restore: an administrator was deleted after the moment', run: restoreBeforeDeletedUser },
  { name: 'restore: clients have seen revisions after the snapshot', run: restoreSnapshotUnderWatcher },
  { name: 'restore: the database of a killed member lacks writes', quickWith: 'etcd37', run: restoreDatabaseAfterKill },
];

/** Follows the manual's commands in situations in which a restore could give a wrong result. */
export function runRestoreIncidents(options: Options, report: Report): Promise<void> {
  const newSite = () => new BackupSite(scratchDir('mistakes'));
  const alone = { name: 'restore: a single restored member stays out, and can rejoin', run: restoreOnlyOneMember };
  return runScenarios([...incidents.flatMap(withEachServer), alone], { options, report, newSite, concurrency: 2 });
}
