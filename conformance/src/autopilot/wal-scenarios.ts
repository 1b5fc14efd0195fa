import assert from 'node:assert/strict';
import { renameSync, rmSync, writeFileSync } from 'node:fs';
import { copyCount, mount, unmount } from './files.ts';
import type { Machine } from './machine.ts';
import type { Scenario } from './scenario.ts';
import { ctl, killAll, restoreFlags, type Site, startAll, type Three, timingFlags, tryTool } from './site.ts';

const walDirOf = ({ dataDir }: Machine): string => `${dataDir}-wal`;
const foreignLog = /does not belong to the database/;

async function foundWithWalDirs(site: Site, flags: readonly string[]): Promise<Three> {
  const machines = await site.addThree(flags);
  for (const machine of machines) machine.flags = [...machine.flags, `--wal-dir=${walDirOf(machine)}`];
  await startAll(machines);
  await machines[0].put('key', 'real');
  return machines;
}

async function mountLogsFirst(site: Site): Promise<void> {
  const machines = await foundWithWalDirs(site, site.autopilotFlags);
  await killAll(machines);
  for (const machine of machines) {
    unmount(machine);
    renameSync(walDirOf(machine), `${walDirOf(machine)}.volume`);
  }
  await startAll(machines);
  for (let i = 0; i < 30; i++) await machines[0].put('key', 'from the empty cluster');
  for (const machine of machines) {
    await machine.stop();
    rmSync(walDirOf(machine), { recursive: true });
    renameSync(`${walDirOf(machine)}.volume`, walDirOf(machine));
    machine.startToFail();
    assert.match(await machine.expectLog(new RegExp(`${foreignLog.source}|moves the files`)), foreignLog);
  }
  await killAll(machines);
  for (const machine of machines) mount(machine);
  await startAll(machines);
  for (const machine of machines) assert.deepEqual([await machine.get('key'), copyCount(machine)], ['real', 0]);
}

async function restoreBesideOldLog(site: Site): Promise<void> {
  const machines = await foundWithWalDirs(site, timingFlags);
  const [first] = machines;
  const file = `${site.directory}/backup.db`;
  await ctl(first, 'snapshot', 'save', file);
  await first.put('key', 'a mistake');
  await killAll(machines);
  const restore = async (machine: Machine, ...flags: string[]) => {
    machine.removeData();
    const args = ['snapshot', 'restore', file, ...restoreFlags(machine, machines), ...flags];
    assert.equal((await tryTool('etcdutl', ...args)).exit, 0);
  };
  await restore(first);
  first.startToFail();
  assert.match(await first.expectLog(new RegExp(`${foreignLog.source}|bootstrap successfully`)), foreignLog);
  await first.kill();
  for (const machine of machines) {
    rmSync(walDirOf(machine), { recursive: true });
    await restore(machine, `--wal-dir=${walDirOf(machine)}`);
  }
  await startAll(machines);
  assert.equal(await first.get('key'), 'real');
}

async function loseDataDirectory(site: Site, flags: readonly string[]): Promise<void> {
  const machines = await foundWithWalDirs(site, flags);
  const [first, second] = machines;
  for (let i = 0; i < 30; i++) await first.put('other', 'value');
  await second.stop();
  second.removeData();
  await startAll(machines);
  assert.equal(await second.get('key'), 'real');
}

/** A directory also lacks the file after etcd or an earlier release has filled it. */
async function loseInstanceFile(site: Site): Promise<void> {
  const machines = await site.found();
  for (const [machine, lose] of [
    [machines[0], rmSync],
    [machines[1], (path: string) => writeFileSync(path, '')],
  ] as const) {
    await machine.put('key', machine.name);
    await machine.stop();
    lose(`${machine.dataDir}/member/quorate.instance`);
    await startAll(machines);
    assert.deepEqual([await machine.get('key'), copyCount(machine)], [machine.name, 0]);
  }
}

export const walScenarios: readonly Scenario[] = [
  {
    name: 'a volume of --wal-dir that is mounted beside the database of an empty cluster keeps its log',
    run: mountLogsFirst,
  },
  { name: 'a restored database is refused beside the old log of --wal-dir', run: restoreBesideOldLog },
  {
    name: 'a whole log of --wal-dir fills a lost data directory again',
    run: (site) => loseDataDirectory(site, timingFlags),
  },
  {
    name: 'a member with --wal-dir that has lost its data directory repairs itself',
    run: (site) => loseDataDirectory(site, [...site.autopilotFlags, '--snapshot-count=10']),
  },
  { name: 'a member that has lost its file of the instance proves its history by its log', run: loseInstanceFile },
];
