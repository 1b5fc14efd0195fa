import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { initialCluster } from '../support/member-group.ts';
import { waitFor } from '../support/wait-for.ts';
import { copyCount, followAdvice, followChoice, mount, unmount } from './files.ts';
import { type Machine, TIMEOUT_MS } from './machine.ts';
import type { Scenario } from './scenario.ts';
import {
  ctl,
  idOf,
  killAll,
  restoreFlags,
  type Site,
  startAll,
  stopAll,
  type Three,
  timingFlags,
  tryTool,
  whenWhole,
} from './site.ts';

const otherHistory = /same cluster id and another history/;

/** Waits until the member reports another history. It fails as soon as the member repairs itself instead. */
async function expectOtherHistory(machine: Machine): Promise<string> {
  const line = await machine.expectLog(new RegExp(`${otherHistory.source}|moves the files`));
  assert.match(line, otherHistory);
  return line;
}

export async function instanceOf({ endpoint }: Machine): Promise<string | undefined> {
  const page = await (await fetch(`http://${endpoint}/metrics`)).text();
  return /^quorate_cluster_instance\{instance="(\w+)"\} 1$/m.exec(page)?.[1];
}

/** Waits until all members have the same instance id, and returns it. */
export async function commonInstance(machines: readonly Machine[]): Promise<string> {
  const ids = await waitFor('an instance id on all members', TIMEOUT_MS, async () => {
    const found = await Promise.all(machines.map(instanceOf));
    return found.includes(undefined) ? undefined : found;
  });
  assert.equal(new Set(ids).size, 1);
  return ids[0] as string;
}

/** Lets all members boot without their volumes. The empty cluster gets more entries than the real one has. */
async function bootWithoutVolumes(machines: Three, flags = machines[0].flags): Promise<void> {
  await machines[0].put('key', 'real');
  await stopAll(machines);
  for (const machine of machines) {
    unmount(machine);
    machine.kind = 'quorate';
    machine.flags = flags;
  }
  await startAll(machines);
  for (let i = 0; i < 30; i++) await machines[0].put('key', 'from the empty cluster');
}

async function remount(machine: Machine): Promise<void> {
  await machine.kill();
  mount(machine);
  machine.start();
}

/** @param recovered only these members have set their files aside */
async function expectValue(
  machines: readonly Machine[],
  value: string,
  recovered: readonly Machine[] = [],
): Promise<void> {
  await whenWhole(machines);
  for (const machine of machines)
    assert.deepEqual([await machine.get('key'), copyCount(machine)], [value, recovered.includes(machine) ? 1 : 0]);
}

async function mountOneByOne(machines: Three): Promise<void> {
  const [first, second, third] = machines;
  await remount(first);
  assert.match(await expectOtherHistory(first), /the instance \w{16} \(founded empty\)/);
  await expectOtherHistory(third);
  await remount(second);
  assert.equal(await second.get('key'), 'real');
  await remount(third);
  await expectValue(machines, 'real');
}

async function restore(machine: Machine, machines: Three, file: string): Promise<void> {
  await machine.stop();
  machine.removeData();
  // Without a bump, the restored member has the ids of the old cluster.
  const { exit, stderr } = await tryTool(
    'etcdutl',
    'snapshot',
    'restore',
    file,
    '--bump-revision=0',
    ...restoreFlags(machine, machines),
  );
  assert.equal(exit, 0, stderr);
  machine.start();
}

async function restoreOneByOne(site: Site): Promise<void> {
  const machines = await site.found();
  const [first, second, third] = machines;
  const file = `${site.directory}/backup.db`;
  await first.put('key', 'saved');
  await ctl(first, 'snapshot', 'save', file);
  const ids = new Set<string>();
  // The second restore meets a cluster that has begun with the same file.
  for (let round = 0; round < 2; round++) {
    await first.put('key', 'a mistake');
    const before = await instanceOf(first);
    await restore(first, machines, file);
    await expectOtherHistory(first);
    await restore(second, machines, file);
    assert.equal(await second.get('key'), 'saved');
    await restore(third, machines, file);
    await expectValue(machines, 'saved');
    ids.add(before as string).add(await commonInstance(machines));
  }
  assert.equal(ids.size, 3);
}

async function chooseTheirHistory(site: Site): Promise<void> {
  const machines = await site.found();
  await bootWithoutVolumes(machines);
  await remount(machines[0]);
  await followChoice(machines[0], await expectOtherHistory(machines[0]), 'joins that cluster');
  await expectValue(machines, 'from the empty cluster', [machines[0]]);
}

async function chooseOwnHistory(site: Site): Promise<void> {
  const machines = await site.found();
  const [first, ...others] = machines;
  await bootWithoutVolumes(machines);
  await remount(first);
  const next = await followChoice(first, await expectOtherHistory(first), 'continues with that directory', others);
  assert.equal(await first.get('key'), 'real');
  for (const machine of others) {
    await followAdvice(machine, next);
    assert.equal(await machine.get('key'), 'real');
  }
  await expectValue(machines, 'real', others);
}

/** etcd has no instance id, so nothing but the keys tells its empty cluster from the real one. */
async function outvotedByEmptyEtcd(site: Site): Promise<void> {
  const machines = await site.found();
  const [first, ...others] = machines;
  const flags = [...timingFlags, initialCluster(machines)];
  await first.put('key', 'real');
  await stopAll(machines);
  const autopilotFlags = first.flags;
  for (const machine of machines) {
    unmount(machine);
    [machine.kind, machine.flags] = ['etcd37', flags];
  }
  await startAll(machines);
  for (let i = 0; i < 30; i++) await first.put('key', 'from the empty cluster');
  // A new leader would append its entries to the real log, as it does among members of etcd.
  await ctl(first, `--endpoints=${others.map(({ endpoint }) => endpoint)}`, 'move-leader', await idOf(machines[1]));
  [first.kind, first.flags] = ['quorate', autopilotFlags];
  await remount(first);
  // The member stops if the leader sends a commit index after the end of its log.
  void first.child.expectExit();
  const advice = await first.expectLog(/changes nothing|moves the files/);
  assert.doesNotMatch(advice, /moves the files/);
  assert.match(advice, /give them the right ones/);
  await killAll(machines);
  for (const machine of others) mount(machine);
  for (const machine of machines) machine.start();
  assert.equal(await machines[1].get('key'), 'real');
  // Nothing proves that etcd has the right directories now, so the member still waits for a choice.
  await followChoice(first, await first.expectLog(/changes nothing.*no instance id/), 'joins that cluster');
  await expectValue(machines, 'real', [first]);
}

/**
 * The majority goes back to older copies of its directories, which have the instance id too.
 * @param elections further elections give their entries other terms, so the newest member cannot append them
 */
async function outvotedByOldImages(site: Site, elections = 0): Promise<void> {
  const machines = await site.found();
  const [newest, ...others] = machines;
  await stopAll(machines);
  for (const { dataDir } of others) execFileSync('cp', ['-a', dataDir, `${dataDir}.volume`]);
  await startAll(machines);
  await newest.put('key', 'real');
  await stopAll(machines);
  for (const machine of others) {
    mount(machine);
    machine.start();
  }
  for (let i = 0; i < elections; i++) {
    await machines[1].put('other', 'from the old images');
    await killAll(others);
    for (const machine of others) machine.start();
  }
  for (let i = 0; i < 30; i++) await machines[1].put('other', 'from the old images');
  newest.start();
  const advice = await newest.expectLog(/changes nothing|moves the files/);
  assert.match(advice, /has writes that the others lack/);
  await followChoice(newest, advice, 'continues with that directory', others);
  assert.equal(await newest.get('key'), 'real');
}

/** etcd leaves the file with the instance id as it is. */
async function removedByForcedEtcd(site: Site): Promise<void> {
  const machines = await site.found();
  const [first, forced, newest] = machines;
  await forced.stop();
  await newest.put('key', 'real');
  await stopAll([first, newest]);
  const { flags } = forced;
  [forced.kind, forced.flags] = ['etcd37', timingFlags];
  forced.start('--force-new-cluster');
  for (let i = 0; i < 30; i++) await forced.put('key', 'after the force');
  await forced.stop();
  [forced.kind, forced.flags] = ['quorate', flags];
  unmount(newest);
  first.removeData();
  await startAll(machines);
  await remount(newest);
  assert.match(await newest.expectLog(/changes nothing|moves the files/), /has writes that the others lack/);
}

export const historyScenarios: readonly Scenario[] = [
  {
    name: 'volumes that are mounted one by one into an empty cluster keep their data',
    isQuick: true,
    run: async (site) => {
      const machines = await site.found();
      await bootWithoutVolumes(machines);
      await mountOneByOne(machines);
    },
  },
  {
    name: 'volumes of etcd that are mounted one by one into an empty cluster keep their data',
    needs: ['etcd37'],
    run: async (site) => {
      const machines = await site.startThree('etcd37');
      await bootWithoutVolumes(machines, [...site.autopilotFlags, initialCluster(machines)]);
      await mountOneByOne(machines);
      await commonInstance(machines);
    },
  },
  {
    name: 'members that are restored one by one with the old token keep the restored data',
    isQuick: true,
    run: restoreOneByOne,
  },
  { name: 'the advice for the history of the others lets a member join them', run: chooseTheirHistory },
  { name: 'the advice for the own history brings its data to all members', run: chooseOwnHistory },
  {
    name: 'an empty cluster of etcd does not replace the data of a member',
    needs: ['etcd37'],
    run: outvotedByEmptyEtcd,
  },
  { name: 'a majority from old images does not replace newer writes', run: (site) => outvotedByOldImages(site) },
  {
    name: 'a majority from old images with later terms does not replace newer writes',
    run: (site) => outvotedByOldImages(site, 2),
  },
  {
    name: 'a cluster that etcd has forced does not replace the writes that it lacks',
    needs: ['etcd37'],
    run: removedByForcedEtcd,
  },
];
