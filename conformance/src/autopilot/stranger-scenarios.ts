import assert from 'node:assert/strict';
import type { ServerKind } from '@quorate/harness';
import { followAdvice } from './files.ts';
import type { Machine } from './machine.ts';
import type { Scenario } from './scenario.ts';
import { ctl, idOf, killAll, type Site, timingFlags, whenWhole } from './site.ts';

/** Returns the reason why the process stays out. It fails as soon as the process joins instead. */
async function expectRefusal(machine: Machine, reason: RegExp): Promise<string> {
  const line = await machine.expectLog(/autopilot (waits, and changes nothing|joins|forms)/);
  assert.match(line, reason);
  return line;
}

async function replaceMachine(machine: Machine, flags: readonly string[]): Promise<void> {
  await machine.kill();
  machine.removeData();
  [machine.kind, machine.flags] = ['quorate', flags];
  machine.start();
}

async function reuseAddress(site: Site): Promise<void> {
  const [gone, second] = await site.grow();
  const { flags } = gone;
  await second.put('key', 'value');
  const id = await idOf(gone);
  const [name, clusterToken, joinToken] = ['--name=other', '--initial-cluster-token=other', site.newJoinToken()];
  const strangers: [readonly string[], RegExp][] = [
    [[name, clusterToken, joinToken], /name none of its members/],
    [[clusterToken], /name none of its members/],
    [[name], /has the --name "m1"/],
    [[joinToken], /another token in --join-token-file/],
  ];
  for (const [differences, reason] of strangers) {
    await replaceMachine(gone, [...flags, ...differences]);
    await expectRefusal(gone, reason);
    assert.match(await ctl(second, 'member', 'list'), new RegExp(`${id}, started, m1,`));
  }
  await replaceMachine(gone, flags);
  assert.equal(await gone.get('key'), 'value');
}

async function reuseAddressOfEtcd(site: Site, kind: ServerKind): Promise<void> {
  const [gone, second] = await site.startThree(kind);
  await second.put('key', 'of the cluster');
  await replaceMachine(gone, ['--autopilot', ...timingFlags]);
  const advice = await expectRefusal(gone, /name none of its members/);
  await ctl(second, ...(/`quorate ctl (.+?)`/.exec(advice)?.[1] ?? assert.fail(advice)).split(' '));
  await gone.put('key', 'of the stranger');
  assert.equal(await second.get('key'), 'of the cluster');
}

async function joinWrongCluster(site: Site): Promise<void> {
  const machines = await site.found('--initial-cluster-token=production');
  const [first] = machines;
  const staging = await site.add(...site.autopilotFlags, '--initial-cluster-token=staging', `--join=${first.peerUrl}`);
  staging.start('--initial-cluster-token=etcd-cluster');
  await expectRefusal(staging, /another --initial-cluster-token/);
  await staging.kill();
  staging.start();
  const advice = await expectRefusal(staging, /another --initial-cluster-token/);
  assert.equal((await ctl(first, 'member', 'list')).trim().split('\n').length, 3);
  staging.flags = [...site.autopilotFlags, '--initial-cluster-token=production'];
  await staging.stop();
  staging.start(/`(--join=.+?)`/.exec(advice)?.[1] ?? assert.fail(advice));
  await whenWhole([...machines, staging]);
}

async function rejoinAfterRemoval(site: Site): Promise<void> {
  const machines = await site.grow();
  const [first, second] = machines;
  await second.put('key', 'value');
  await ctl(second, 'member', 'remove', await idOf(first));
  await first.expectLog(/leaves a removed member out/);
  assert.equal(await first.child.expectExit(), 0);
  // A supervisor starts it again, and the operator reads the advice of that start.
  first.startToFail();
  await followAdvice(first, await first.expectLog(/leaves a removed member out/));
  await whenWhole(machines);
  assert.equal(await first.get('key'), 'value');
}

async function rejoinAfterForce(site: Site): Promise<void> {
  const machines = await site.grow();
  const [first, second, third] = machines;
  await second.put('key', 'value');
  await Promise.all([first.kill(), third.kill()]);
  await followAdvice(second, await second.expectLog(/waits for a majority/));
  await second.put('key', 'later');
  for (const machine of [first, third]) {
    machine.startToFail();
    await followAdvice(machine, await machine.expectLog(/a recovery has replaced the cluster/));
    assert.equal(await machine.get('key'), 'later');
  }
  await whenWhole(machines);
}

/** The flags of the first member name no other one, and the forced cluster does not contact it. */
async function waitDuringForce(site: Site): Promise<void> {
  const [first, second, third] = await site.grow();
  await second.put('key', 'value');
  await third.kill();
  await replaceMachine(first, first.flags);
  const advice = await expectRefusal(first, /If a majority is lost/);
  await killAll([first, second]);
  first.start();
  await expectRefusal(first, /has belonged to a cluster/);
  await followAdvice(second, advice);
  assert.equal(await first.get('key'), 'value');
}

async function rejoinAfterRefusedForce(site: Site): Promise<void> {
  const machines = await site.grow();
  const [first, second, third] = machines;
  await first.put('key', 'value');
  await third.stop();
  third.startToFail('--force-new-cluster');
  await followAdvice(third, await third.expectLog(/the cluster has a majority/));
  assert.equal(await third.get('key'), 'value');
  await whenWhole([first, second, third]);
}

export const strangerScenarios: readonly Scenario[] = [
  {
    name: 'a new cluster at the address of a dead member does not become that member',
    isQuick: true,
    run: reuseAddress,
  },
  ...(['etcd34', 'etcd37'] as const).map((kind) => ({
    name: `a bare autopilot at the address of a dead member of ${kind} founds its own cluster after the advice`,
    needs: [kind],
    run: (site: Site) => reuseAddressOfEtcd(site, kind),
  })),
  { name: 'a member with another cluster token does not join', run: joinWrongCluster },
  {
    name: 'the advice for the removed first member of a grown cluster lets it join again',
    isQuick: true,
    run: rejoinAfterRemoval,
  },
  { name: 'the advice after a lost majority brings a grown cluster back', run: rejoinAfterForce },
  { name: 'the advice after a refused --force-new-cluster lets the member join again', run: rejoinAfterRefusedForce },
  { name: 'a wiped first member founds no cluster while the operator recovers the last one', run: waitDuringForce },
];
