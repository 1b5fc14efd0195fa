import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type ServerKind, serverKinds, waitUntil } from '@quorate/harness';
import {
  codesOf,
  examine,
  examineAsPrinted,
  type Finding,
  findingIn,
  moveAside,
  runPrinted,
  startAsAdded,
  startAsPrinted,
  stepOf,
  swapDirectories,
  whenFound,
  whenHealthy,
} from './doctor-advice.ts';
import { mount, unmount } from './files.ts';
import { commonInstance } from './history-scenarios.ts';
import { type Machine, TIMEOUT_MS } from './machine.ts';
import type { Scenario } from './scenario.ts';
import { ctl, idOf, killAll, type Site, startAll, stopAll, type Three, timingFlags, whenWhole } from './site.ts';

async function startWithoutAutopilot(site: Site, kind: ServerKind = 'quorate'): Promise<Three> {
  const machines = await site.startThree(kind);
  await machines[0].put('key', 'value');
  return machines;
}

async function grow(site: Site): Promise<Three> {
  const machines = await site.grow();
  await machines[0].put('key', 'value');
  return machines;
}

/** Adds a learner that runs without the autopilot. */
async function addLearner(site: Site, voter: Machine): Promise<Machine> {
  const learner = await site.add(...timingFlags);
  learner.kind = voter.kind;
  startAsAdded(learner, await ctl(voter, 'member', 'add', learner.name, '--learner', `--peer-urls=${learner.peerUrl}`));
  await waitUntil('a learner that serves', TIMEOUT_MS, () => learner.isHealthy());
  return learner;
}

/** A member that has founded another cluster serves too, but lacks the key. */
async function expectOneCluster(machines: readonly Machine[]): Promise<void> {
  for (const machine of machines) assert.equal(await machine.get('key'), 'value', `the key at ${machine.name}`);
  await whenWhole(machines);
}

const swappedVolumes = (kind: ServerKind): Scenario => ({
  name: `the doctor finds swapped volumes of ${kind}`,
  needs: [kind],
  async run(site) {
    const machines = await startWithoutAutopilot(site, kind);
    const [first, second, third] = machines;
    await killAll(machines);
    swapDirectories(second, third);
    // Only the first member is connected to both others, so all serve only while it leads.
    first.start();
    for (const machine of [second, third]) machine.start('--election-timeout=5000');
    await whenWhole(machines);
    const finding = findingIn(await examine(machines), 'peers-not-connected');
    assert.match(finding.summary, /m2 do(es)? not reach m3/);
    assert.match(finding.summary, /m3 do(es)? not reach m2/);
    stepOf(finding, /data directories are swapped/);
    await killAll([second, third]);
    swapDirectories(second, third);
    await startAll(machines);
    assert.deepEqual(await examine(machines), []);
    await first.kill();
    await second.put('key', 'later');
  },
});

const deadPeerUrl = (kind: ServerKind): Scenario => ({
  name: `the doctor finds a dead peer URL of ${kind} while the old connections last`,
  needs: [kind],
  isQuick: kind === 'quorate',
  async run(site) {
    const machines = await startWithoutAutopilot(site, kind);
    const [first, , third] = machines;
    assert.deepEqual(await examine(machines), []);
    const unused = await site.add();
    await ctl(first, 'member', 'update', await idOf(third), `--peer-urls=${unused.peerUrl}`);
    const finding = findingIn(await examine(machines), 'peers-not-connected');
    assert.ok(finding.summary.includes(`m1 and m2 do not reach m3 at ${unused.peerUrl}`), finding.summary);
    const [update = ''] = stepOf(finding, /member list/).commands;
    await runPrinted(site, kind === 'quorate' ? update : update.replace('<its peer URLs>', third.peerUrl));
    assert.deepEqual(await examine(machines), []);
  },
});

const restartedMember = (kind: ServerKind): Scenario => ({
  name: `the doctor blames no connection of ${kind} for a member that is down or has just come back`,
  needs: [kind],
  async run(site) {
    const machines = await startWithoutAutopilot(site, kind);
    const [first, second, third] = machines;
    await killAll(machines);
    first.start();
    second.start();
    await first.expectLog(/prober detected unhealthy status|health check for peer/);
    assert.deepEqual(codesOf(await examine([first, second])), ['member-down', 'no-failure-tolerated']);
    await startAll(machines);
    assert.deepEqual(await examine([third]), []);
  },
});

/** Follows the steps for a lost majority, in which the other members join by themselves. */
async function recover(finding: Finding, source: Machine, others: readonly Machine[]): Promise<void> {
  await killAll([source, ...others]);
  startAsPrinted(source, stepOf(finding, /^Stop all members/).commands[0]);
  await source.get('key');
  const [start] = stepOf(finding, /data director\w+ .*aside/).commands;
  for (const machine of others) {
    moveAside(machine);
    startAsPrinted(machine, start);
  }
  await expectOneCluster([source, ...others]);
}

/** Changes the value of one key in the databases, so that it ends with the digit of each member. */
export async function damageValues(machines: Three, digits: readonly number[]): Promise<void> {
  await machines[0].put('differs', 'original-0');
  for (const machine of machines) await machine.get('differs');
  await stopAll(machines);
  for (const [i, { dataDir }] of machines.entries()) {
    const path = join(dataDir, 'member', 'snap', 'db');
    writeFileSync(path, readFileSync(path, 'latin1').replaceAll('original-0', `original-${digits[i]}`), 'latin1');
  }
  await startAll(machines);
}

/** Gives each member other data, and follows the advice until only the second member runs. */
async function restoreSecondSide(site: Site, machines: Three): Promise<Finding> {
  const [, second] = machines;
  await damageValues(machines, [0, 1, 2]);
  const finding = await whenFound(machines, 'hash-mismatch');
  for (const command of stepOf(finding, /the data of each side/).commands) await runPrinted(site, command);
  await killAll(machines);
  const restore = stepOf(finding, /restores one side/).commands.find((one) => one.includes(`--name=${second.name}`));
  moveAside(second);
  await runPrinted(site, String(restore).replace('<its data directory>', second.dataDir));
  await startAll([second]);
  return finding;
}

const addedMember = (mode: 'with' | 'without'): Scenario => ({
  name: `the advice of the doctor starts a member that was added, ${mode} the autopilot`,
  async run(site) {
    const machines = await (mode === 'with' ? grow(site) : startWithoutAutopilot(site));
    const added = await site.add(...(mode === 'with' ? site.autopilotFlags : timingFlags));
    await ctl(machines[0], 'member', 'add', added.name, `--peer-urls=${added.peerUrl}`);
    startAsPrinted(added, stepOf(await whenFound(machines, 'member-not-started'), /^Start it:/).commands[0]);
    await expectOneCluster([...machines, added]);
  },
});

const adviceScenarios: readonly Scenario[] = [
  {
    name: 'the advice of the doctor recovers a grown cluster from its last member',
    isQuick: true,
    async run(site) {
      const [first, second, third] = await grow(site);
      await second.get('key');
      await killAll([first, third]);
      await recover(await whenFound([second], 'majority-lost'), second, [first, third]);
    },
  },
  {
    name: 'the advice of the doctor recovers a grown cluster from the directory of a stopped member',
    async run(site) {
      const machines = await grow(site);
      const [first, second, third] = machines;
      await third.get('key');
      await killAll(machines);
      const [inspect = '', again = ''] = stepOf(
        await whenFound(machines, 'cluster-unreachable'),
        /^To compare/,
      ).commands;
      await runPrinted(site, inspect.replace('DATA_DIR', third.dataDir).replace('NAME', third.name));
      await recover(findingIn(await examineAsPrinted(site, again), 'cluster-unreachable'), third, [first, second]);
    },
  },
  {
    name: 'the advice of the doctor brings back the first member of a grown cluster, also after its removal',
    async run(site) {
      const machines = await grow(site);
      const [first, second, third] = machines;
      await first.kill();
      await second.put('key', 'value');
      const finding = await whenFound([second, third], 'member-down');
      await runPrinted(site, stepOf(finding, /gone for good/).commands[0] ?? '');
      moveAside(first);
      startAsPrinted(first, stepOf(finding, /data is lost/).commands[0]);
      await expectOneCluster(machines);
    },
  },
  {
    name: 'the advice of the doctor unites a grown cluster whose members all have different data',
    async run(site) {
      const machines = await grow(site);
      const [first, second, third] = machines;
      const [start] = stepOf(await restoreSecondSide(site, machines), /each other voter aside/).commands;
      for (const machine of [first, third]) {
        moveAside(machine);
        startAsPrinted(machine, start?.replace('<peer URLs of that member>', second.peerUrl));
      }
      await expectOneCluster(machines);
      for (const machine of machines) assert.equal(await machine.get('differs'), 'original-1');
    },
  },
  {
    name: 'the advice of the doctor unites a cluster of etcd34 whose members all have different data',
    needs: ['etcd34'],
    async run(site) {
      const machines = await startWithoutAutopilot(site, 'etcd34');
      const [first, second, third] = machines;
      stepOf(await restoreSecondSide(site, machines), /member add NAME --peer-urls=URLS/);
      for (const machine of [first, third]) {
        moveAside(machine);
        startAsAdded(machine, await ctl(second, 'member', 'add', machine.name, `--peer-urls=${machine.peerUrl}`));
        assert.equal(await machine.get('differs'), 'original-1');
      }
      await expectOneCluster(machines);
    },
  },
  addedMember('with'),
  addedMember('without'),
  {
    name: 'the advice of the doctor replaces a voter with other data beside a learner, without the autopilot',
    async run(site) {
      const machines = await startWithoutAutopilot(site);
      const [first, , third] = machines;
      await addLearner(site, first);
      await damageValues(machines, [0, 0, 1]);
      const { steps } = await whenFound(machines, 'hash-mismatch');
      let output = '';
      for (const command of steps.flatMap(({ commands }) => commands)) output = await runPrinted(site, command);
      await third.kill();
      moveAside(third);
      startAsAdded(third, output);
      assert.equal(await third.get('differs'), 'original-0');
      await expectOneCluster(machines);
    },
  },
  {
    name: 'the doctor accepts a permanent learner, and its advice brings back a wiped voter',
    async run(site) {
      const machines = await grow(site);
      const [first, second, third] = machines;
      const learner = await addLearner(site, first);
      assert.deepEqual(await examine([...machines, learner]), []);
      await first.kill();
      await second.put('key', 'value');
      const finding = await whenFound([second, third], 'member-down');
      moveAside(first);
      startAsPrinted(first, stepOf(finding, /data is lost/).commands[0]);
      await expectOneCluster(machines);
      assert.equal((await learner.status())?.isLearner, true);
    },
  },
  {
    name: 'the advice of the doctor replaces a permanent learner',
    async run(site) {
      const machines = await grow(site);
      const learner = await addLearner(site, machines[0]);
      await learner.kill();
      const finding = await whenFound(machines, 'member-down');
      const [remove = '', add = ''] = stepOf(finding, /without --autopilot/).commands;
      await runPrinted(site, remove);
      moveAside(learner);
      startAsAdded(learner, await runPrinted(site, add));
      await whenHealthy(machines);
      assert.equal((await learner.status())?.isLearner, true);
    },
  },
  ...serverKinds.map(
    (kind): Scenario => ({
      name: `the advice of the doctor replaces a voter of ${kind} beside a learner, without the autopilot`,
      needs: [kind],
      async run(site) {
        const machines = await startWithoutAutopilot(site, kind);
        const [first, second, third] = machines;
        await addLearner(site, first);
        await third.kill();
        await first.put('key', 'value');
        const finding = await whenFound([first, second], 'member-down');
        const [remove = '', add = ''] = stepOf(finding, /data is lost/).commands;
        await runPrinted(site, remove);
        moveAside(third);
        startAsAdded(third, await runPrinted(site, add));
        await expectOneCluster(machines);
      },
    }),
  ),
  {
    name: 'the advice of the doctor recovers a cluster with a learner from a lost majority, without the autopilot',
    async run(site) {
      const machines = await startWithoutAutopilot(site);
      const [first, second, third] = machines;
      const learner = await addLearner(site, first);
      await second.get('key');
      await killAll([first, third, learner]);
      const finding = await whenFound([second], 'majority-lost');
      await second.kill();
      startAsPrinted(second, stepOf(finding, /^Stop all members/).commands[0]);
      await second.get('key');
      for (const add of finding.steps.flatMap(({ commands }) => commands).filter((one) => one.includes('member add'))) {
        const machine = site.machines.find(({ name }) => add.endsWith(name)) as Machine;
        moveAside(machine);
        startAsAdded(machine, await runPrinted(site, add));
        if (machine === learner) continue;
        const [promote = ''] = stepOf(await whenFound([second], 'learner-not-promoted'), /^Promote/).commands;
        await runPrinted(site, promote);
      }
      await expectOneCluster(machines);
    },
  },
];

/**
 * Lets a cluster boot without its volumes, and then mounts that of the first member. Returns the real and the empty
 * instance.
 */
async function mountFirstVolume(machines: Three): Promise<[string, string]> {
  const [first] = machines;
  await first.put('key', 'value');
  const real = await commonInstance(machines);
  await stopAll(machines);
  for (const machine of machines) unmount(machine);
  await startAll(machines);
  const empty = await commonInstance(machines);
  await first.kill();
  mount(first);
  first.start();
  return [real, empty];
}

const instanceScenarios: readonly Scenario[] = [
  {
    name: 'the doctor names both histories, and its advice keeps the one without a majority',
    async run(site) {
      const machines = await site.found();
      const [first, ...others] = machines;
      const [real, empty] = await mountFirstVolume(machines);
      await whenFound(machines, 'history-mismatch');
      const findings = await examine(machines);
      assert.doesNotMatch(JSON.stringify(findings), /member remove|its usual flags/);
      const finding = findingIn(findings, 'history-mismatch');
      assert.ok(finding.summary.includes(`${empty} at m2 and m3; instance ${real} at m1`), finding.summary);
      await killAll(others);
      const join = stepOf(finding, /--join/).details?.find((detail) => detail.includes(real));
      for (const machine of others) {
        moveAside(machine);
        startAsPrinted(machine, `<its usual flags> ${join}`);
      }
      stepOf(finding, /--force-new-cluster/);
      await first.kill();
      first.start('--force-new-cluster');
      await expectOneCluster(machines);
      await whenHealthy(machines);
    },
  },
  {
    name: 'the doctor does not rank the directories of different histories',
    async run(site) {
      const machines = await site.found();
      await mountFirstVolume(machines);
      await killAll(machines);
      const { commands } = stepOf(await whenFound(machines, 'cluster-unreachable'), /^To compare/);
      const [inspect = '', again = ''] = commands;
      for (const { dataDir, name } of machines)
        await runPrinted(site, inspect.replace('DATA_DIR', dataDir).replace('NAME', name));
      const findings = await examineAsPrinted(site, again);
      assert.deepEqual(codesOf(findings), ['cluster-unreachable', 'history-mismatch']);
      assert.equal(findings[0]?.recoverFrom, undefined);
    },
  },
];

export const doctorScenarios: readonly Scenario[] = [
  ...serverKinds.flatMap((kind) => [swappedVolumes(kind), deadPeerUrl(kind), restartedMember(kind)]),
  ...adviceScenarios,
  ...instanceScenarios,
];
