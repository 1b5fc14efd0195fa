import assert from 'node:assert/strict';
import { cpSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type ServerKind, waitUntil } from '@quorate/harness';
import { type Machine, TIMEOUT_MS } from '../autopilot/machine.ts';
import type { Scenario } from '../autopilot/scenario.ts';
import { ctl, killAll, restoreFlags, startAll, type Three, timingFlags, tryTool } from '../autopilot/site.ts';
import type { BackupSite } from '../backup/backup-site.ts';
import { nextTimeline, save } from '../backup/progress.ts';
import { withEachServer } from '../backup/scenario.ts';
import { initialCluster } from '../support/member-group.ts';

/** A cluster whose first two members are down. Only they and the backup have the value `late`. */
interface Outage {
  readonly cluster: Three;
  readonly backup: string;
  readonly snapshot: string;
}

async function loseMajority(site: BackupSite, formerKind: ServerKind = 'quorate'): Promise<Outage> {
  const cluster = await site.addThree(timingFlags);
  const [first, second, third] = cluster;
  first.kind = second.kind = formerKind;
  await startAll(cluster);
  const job = await site.startJob(first);
  await save(job, first, 'early');
  assert.equal(await third.get('key'), 'early');
  const snapshot = join(site.directory, 'snapshot.db');
  await ctl(third, 'snapshot', 'save', snapshot);
  await third.stop();
  await first.put('key', 'late');
  await save(job, first, 'late');
  await job.stop();
  await killAll([first, second]);
  return { cluster, backup: site.target.location, snapshot };
}

const tryPut = async (machine: Machine) =>
  (await machine.call('KV.Put', { key: Buffer.from('second'), value: Buffer.from('cluster') })).ok;

/** Starts members that must stop by themselves. @returns whether one of them has acknowledged a write */
async function startFormer(machines: readonly Machine[]): Promise<boolean> {
  for (const machine of machines) machine.startToFail();
  let hasWritten = false;
  await waitUntil('the former members to stop', TIMEOUT_MS, async () => {
    for (const machine of machines) hasWritten ||= machine.isRunning && (await tryPut(machine));
    return machines.every(({ isRunning }) => !isRunning);
  });
  return hasWritten;
}

/** Returns the values of `--keep` in the commands that a replaced member has printed. */
async function printedChoices(machine: Machine): Promise<string[]> {
  const text = await machine.expectLog(/The member serves no clients, and keeps its files/);
  return [...text.matchAll(/`quorate recover (--keep=\S+)`/g)].map(([, flag = '']) => flag);
}

interface Form {
  readonly flags: (outage: Outage) => string[];
  /** The new cluster has this value. */
  readonly value: 'early' | 'late';
  readonly losesDisk?: boolean;
  readonly isQuick?: boolean;
}

const forms: Record<string, Form> = {
  'the files of the member': { flags: () => ['--without-backup'], value: 'early' },
  'a chosen directory': { flags: ({ cluster }) => [`--keep=${cluster[2].dataDir}`], value: 'early' },
  'a salvage': { flags: () => ['--salvage'], value: 'early' },
  'a newer backup': { flags: ({ backup }) => [`--backup=${backup}`], value: 'late', isQuick: true },
  'a restored backup': { flags: ({ backup }) => [`--keep=${backup}`], value: 'late' },
  'a backup on a new disk': { flags: ({ backup }) => [`--keep=${backup}`], value: 'late', losesDisk: true },
  'a snapshot file': { flags: ({ snapshot }) => [`--keep=${snapshot}`], value: 'early' },
  'a snapshot file on a new disk': { flags: ({ snapshot }) => [`--keep=${snapshot}`], value: 'early', losesDisk: true },
};

async function returnAfterRecovery(site: BackupSite, { flags, value, losesDisk }: Form): Promise<void> {
  const outage = await loseMajority(site);
  const [first, second, third] = outage.cluster;
  if (losesDisk === true) third.removeData();
  assert.match(await third.recover(...flags(outage)), /The new cluster replaces the cluster of m\d and m\d/);
  await startAll([third]);
  assert.equal(await third.get('key'), value);
  assert.equal(await startFormer([first, second]), false);
  // A former member remembers the recovery while the new cluster is down.
  await third.stop();
  assert.equal(await startFormer([first, second]), false);
  await startAll([third]);
  const joined = [third];
  for (const machine of [first, second]) {
    const [rejoin = '', ...other] = await printedChoices(machine);
    if (value === 'early') assert.deepEqual(other, [`--keep=${machine.dataDir}`]);
    await machine.recover(rejoin);
    joined.push(machine);
    await startAll(joined);
    assert.equal(await machine.get('key'), value);
  }
}

async function keepFormerData(site: BackupSite): Promise<void> {
  const [first, second, third] = (await loseMajority(site)).cluster;
  await third.recover('--without-backup');
  await startAll([third]);
  await startFormer([first, second]);
  const [, takeOver = ''] = await printedChoices(first);
  assert.match((await first.tryRecover(['--yes', takeOver])).stdout, /would make a second cluster/);
  await third.stop();
  await first.recover(takeOver);
  await startAll([first]);
  assert.equal(await first.get('key'), 'late');
  await startFormer([third]);
  assert.equal((await printedChoices(third))[0], `--keep=${first.peerUrl}`);
  assert.ok(await tryPut(first));
}

async function returnAfterPartition(site: BackupSite): Promise<void> {
  const [first, second, third] = await site.startThree('quorate');
  await first.put('key', 'early');
  assert.equal(await third.get('key'), 'early');
  await third.stop();
  for (const machine of [first, second]) machine.child.signal('SIGSTOP');
  await third.recover(`--keep=${third.dataDir}`);
  await startAll([third]);
  for (const machine of [first, second]) {
    machine.allowExit();
    machine.child.signal('SIGCONT');
  }
  await waitUntil('the former members to stop', TIMEOUT_MS, () => !first.isRunning && !second.isRunning);
  assert.equal((await printedChoices(first))[0], `--keep=${third.peerUrl}`);
}

/** Returns a machine with a copy of a member's files, at another address. */
async function cloneOf(site: BackupSite, { name, dataDir }: Machine): Promise<Machine> {
  const clone = await site.add(...timingFlags, `--name=${name}`);
  cpSync(dataDir, clone.dataDir, { recursive: true });
  return clone;
}

async function returnAfterMove(site: BackupSite): Promise<void> {
  const [first, second, third] = (await loseMajority(site)).cluster;
  const moved = await cloneOf(site, third);
  await moved.recover('--without-backup', '--stop-former-members');
  await startAll([moved]);
  // A member that has joined later tells the former members too.
  const later = await site.add(...timingFlags);
  await later.recover(`--keep=${moved.peerUrl}`);
  await startAll([moved, later]);
  await waitUntil('the record of the new member', TIMEOUT_MS, () => recordOf(later).includes('"replaced"'));
  await moved.stop();
  await startFormer([first, second]);
  assert.equal((await printedChoices(first))[0], `--keep=${later.peerUrl}`);
}

const recordOf = ({ dataDir }: Machine) => readFileSync(join(dataDir, 'member/quorate.instance'), 'utf8');

async function drillBesideOriginal(site: BackupSite): Promise<void> {
  const { cluster, snapshot, backup } = await loseMajority(site);
  const [first, second, third] = cluster;
  const clone = await cloneOf(site, third);
  assert.match(await clone.recover('--without-backup'), /add --stop-former-members/);
  assert.doesNotMatch(recordOf(clone), /"replaced"/);
  await startAll([clone]);
  third.flags = timingFlags;
  const drills = [
    () => third.recover(`--keep=${snapshot}`),
    () => third.recover(`--keep=${backup}`),
    () => tryTool('etcdutl', 'snapshot', 'restore', snapshot, ...restoreFlags(third, [third])),
    () => site.target.run('restore', ...restoreFlags(third, [third])),
  ];
  for (const drill of drills) {
    await killAll(cluster);
    third.removeData();
    await drill();
    await startAll([third]);
    for (const machine of [first, second]) machine.start();
    await waitUntil('the original to meet the drill', TIMEOUT_MS, () => /mismatch/i.test(first.log + second.log));
    for (const machine of [first, second, third, clone]) await machine.put('during', 'the drill');
    assert.equal(await first.get('key'), 'late');
  }
}

async function returnOfEtcd(site: BackupSite): Promise<void> {
  const { cluster, backup } = await loseMajority(site, 'etcd37');
  const [first, , third] = cluster;
  assert.match(await third.recover(`--backup=${backup}`), /If etcd runs on m1 and m2, stop it by hand/);
  await startAll([third]);
  first.start();
  assert.ok((await third.expectLog(/a member of the replaced cluster runs etcd/)).includes(first.peerUrl));
}

/** The flags of the first member name no other member. */
async function grow(site: BackupSite, otherKind: ServerKind): Promise<Three> {
  const first = await site.startSingle();
  await first.put('key', 'important');
  const cluster = [first];
  for (let i = 0; i < 2; i++) {
    const machine = await site.add();
    machine.kind = otherKind;
    cluster.push(machine);
    await ctl(first, 'member', 'add', machine.name, `--peer-urls=${machine.peerUrl}`);
    machine.flags = [...timingFlags, initialCluster(cluster), '--initial-cluster-state=existing'];
    await startAll(cluster);
  }
  return cluster as Three;
}

async function recoverFirstMember(site: BackupSite): Promise<void> {
  const [first, second, third] = await grow(site, 'quorate');
  const job = await site.startJob(second);
  await save(job, second, 'saved');
  await job.stop();
  await first.kill();
  first.removeData();
  const backup = `--backup=${site.target.location}`;
  await second.put('key', 'later');
  assert.match((await first.tryRecover(['--dry-run', backup])).stdout, /Plan: join the cluster/);
  await killAll([second, third]);
  await first.recover(backup);
  await startAll([first]);
  assert.equal(await startFormer([second, third]), false);
}

async function foundAgain(site: BackupSite): Promise<void> {
  const { cluster, snapshot } = await loseMajority(site);
  const moved = await site.add(...timingFlags);
  await moved.recover(`--keep=${snapshot}`, '--stop-former-members');
  await startAll([moved]);
  await startFormer(cluster);
  await moved.stop();
  for (const machine of cluster) machine.removeData();
  await startAll(cluster);
  await cluster[0].put('other', 'history');
  // The recovered member tells the members at its start.
  await startAll([moved]);
  for (const machine of [moved, ...cluster, moved, ...cluster]) await machine.put('key', 'served');
}

async function wipeFirstMember(site: BackupSite, otherKind: ServerKind): Promise<void> {
  const cluster = await grow(site, otherKind);
  const [first] = cluster;
  await first.kill();
  first.removeData();
  first.startToFail();
  const [rejoin = ''] = await printedChoices(first);
  await first.child.expectExit();
  await first.recover(rejoin);
  await startAll(cluster);
  assert.equal(await first.get('key'), 'important');
}

async function restoreFromCopy(site: BackupSite): Promise<void> {
  const machine = await site.startSingle();
  const job = await site.startJob(machine);
  const { timeline } = await save(job, machine, 'saved');
  await job.stop();
  await machine.stop();
  const copy = site.newTarget('copy');
  cpSync(site.target.location, copy.location, { recursive: true });
  const filesOfCopy = () => readdirSync(copy.location, { recursive: true }).sort();
  const before = filesOfCopy();
  machine.removeData();
  if (machine.kind !== 'etcd37') machine.kind = 'quorate';
  await copy.run('restore', ...restoreFlags(machine, [machine]));
  await startAll([machine]);
  const next = await site.startJob(machine);
  await nextTimeline(next, timeline);
  await save(next, machine, 'after the restore');
  await next.stop();
  await machine.stop();
  assert.doesNotMatch(await site.target.run('list'), /wiped/);
  await machine.recover(`--keep=${copy.location}`);
  assert.deepEqual(filesOfCopy(), before);
  await machine.recover(`--keep=${site.target.location}`);
  await startAll([machine]);
  assert.equal(await machine.get('key'), 'after the restore');
}

/** After a recovery, only one cluster serves. A clone or a drill stops no cluster. */
export const replacementIncidents: readonly Scenario<BackupSite>[] = [
  ...Object.entries(forms).map(([name, form]) => ({
    name: `replaced: the former majority stops after a recovery from ${name}`,
    isQuick: form.isQuick === true,
    run: (site: BackupSite) => returnAfterRecovery(site, form),
  })),
  { name: 'replaced: the former majority stops after a partition', run: returnAfterPartition },
  { name: 'replaced: the former majority stops after a confirmed move', run: returnAfterMove },
  { name: 'replaced: the operator keeps the data of a former member', run: keepFormerData },
  { name: 'replaced: the first member of a grown cluster begins no second cluster', run: recoverFirstMember },
  { name: 'replaced: a new cluster at the former addresses serves', run: foundAgain },
  { name: 'replaced: a clone and a drill harm no original', run: drillBesideOriginal },
  { name: 'replaced: the recovery names former members that run etcd', needs: ['etcd37'], run: returnOfEtcd },
  ...(['quorate', 'etcd37'] as const).map((kind) => ({
    name: `replaced: a first member that has lost its disk stops beside ${kind}`,
    needs: [kind],
    run: (site: BackupSite) => wipeFirstMember(site, kind),
  })),
  ...withEachServer({ name: 'replaced: the backup knows a restore from its copy', run: restoreFromCopy }),
];
