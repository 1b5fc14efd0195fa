import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { initialCluster } from '../support/member-group.ts';
import { copyCount, damageFiles, rotValue } from './files.ts';
import type { Machine } from './machine.ts';
import type { Scenario } from './scenario.ts';
import { ctl, idOf, type Site, startAll, timingFlags, whenWhole } from './site.ts';

async function repairBesideLearner(site: Site): Promise<void> {
  const machines = await site.found();
  const [first, wiped, damaged] = machines;
  await first.put('key', 'value');
  const learner = await site.add();
  learner.flags = [...timingFlags, initialCluster(site.prepared), '--initial-cluster-state=existing'];
  await ctl(first, 'member', 'add', learner.name, '--learner', `--peer-urls=${learner.peerUrl}`);
  await Promise.all(machines.map((machine) => machine.get('key')));
  learner.start();
  const learnerId = await idOf(learner);
  for (const [machine, lose] of [
    [wiped, () => wiped.removeData()],
    [damaged, () => damageFiles(damaged)],
  ] as const) {
    await machine.stop();
    lose();
    await startAll(machines);
    assert.equal(await machine.get('key'), 'value');
  }
  assert.match(await ctl(first, 'member', 'list'), new RegExp(`${learnerId}, started.*true`));
}

async function repairAfterInitialCheck(site: Site): Promise<void> {
  const machines = await site.found('--feature-gates=InitialCorruptCheck=true');
  const [damaged] = machines;
  await damaged.put('key', 'a value that rots');
  await damaged.stop();
  rotValue(damaged, 'a value that rots');
  await startAll(machines);
  assert.deepEqual([await damaged.get('key'), copyCount(damaged)], ['a value that rots', 1]);
}

/**
 * @param updatesFlag the operator also changes `--initial-advertise-peer-urls`, which etcd reads only at the first
 * start
 */
async function repairAfterUpdate(site: Site, updatesFlag: boolean): Promise<void> {
  const machines = await site.found();
  const [moved, second] = machines;
  const { peerUrl } = await site.add();
  await second.put('key', 'value');
  await ctl(second, 'member', 'update', await idOf(moved), `--peer-urls=${peerUrl}`);
  moved.flags = [
    ...moved.flags,
    `--listen-peer-urls=${peerUrl}`,
    ...(updatesFlag ? [`--initial-advertise-peer-urls=${peerUrl}`] : []),
  ];
  for (const lose of [() => {}, () => damageFiles(moved), () => moved.removeData()]) {
    await moved.stop();
    lose();
    await startAll(machines);
    assert.equal(await moved.get('key'), 'value');
    assert.match(await ctl(second, 'member', 'list'), new RegExp(`m1, ${peerUrl},`));
  }
}

async function limitRepairs(site: Site, record: string, allowed: number): Promise<void> {
  const machines = await site.found();
  const [machine] = machines;
  const damage = async (each: Machine) => {
    await each.stop();
    damageFiles(each);
    each.start();
  };
  writeFileSync(`${machine.dataDir}/member/quorate.repairs`, record);
  for (let count = 0; count < allowed; count++) {
    await damage(machine);
    await whenWhole(machines);
  }
  await damage(machine);
  const line = await machine.expectLog(/too many repairs|moves the files/);
  rmSync(/or after (\S+) is deleted/.exec(line)?.[1] ?? assert.fail(line));
  await whenWhole(machines);
}

export const repairScenarios: readonly Scenario[] = [
  { name: 'a permanent learner does not block the repair of a voter', run: repairBesideLearner },
  {
    name: 'a member that fails the initial corruption check repairs itself',
    isQuick: true,
    run: repairAfterInitialCheck,
  },
  {
    name: 'a member repairs itself under the URL of member update and of its flag',
    run: (site) => repairAfterUpdate(site, true),
  },
  {
    name: 'a member repairs itself under the URL of member update alone',
    run: (site) => repairAfterUpdate(site, false),
  },
  {
    name: 'a repair with a time in the future counts for the limit',
    run: (site) => limitRepairs(site, JSON.stringify({ timesMs: [Date.now() + 1e10], peerUrls: [] }), 1),
  },
  {
    name: 'an unreadable record of repairs makes the next one wait',
    run: (site) => limitRepairs(site, '{"timesMs":[17', 0),
  },
];
