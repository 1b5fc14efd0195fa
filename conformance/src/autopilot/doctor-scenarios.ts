import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type ServerKind, serverKinds, tampered, waitUntil } from '@quorate/harness';
import { waitFor } from '../support/wait-for.ts';
import {
  codesOf,
  examine,
  examineAsPrinted,
  type Finding,
  findingIn,
  moveAside,
  recoverAsPrinted,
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

const recoverStep = /^Stop m\d, run/;
const followStep = /^Let the other members join/;

/** Lets the other members join as a finding says. */
async function follow(finding: Finding, source: Machine, others: readonly Machine[]): Promise<void> {
  await source.get('key');
  for (const machine of others) await recoverAsPrinted(machine, stepOf(finding, followStep), source.peerUrl);
}

/** Follows the steps for a lost majority. */
async function recover(finding: Finding, source: Machine, others: readonly Machine[]): Promise<void> {
  await recoverAsPrinted(source, stepOf(finding, recoverStep));
  await follow(finding, source, others);
}

/** Starts an etcd member that was added as a learner, and promotes it as the doctor says. */
async function startAndPromote(site: Site, machine: Machine, source: Machine, added: string): Promise<void> {
  moveAside(machine);
  startAsAdded(machine, added);
  const [promote = ''] = stepOf(await whenFound([source], 'learner-not-promoted'), /^Promote/).commands;
  await runPrinted(site, promote);
}

/** Changes the value of one key in the databases, so that it ends with the digit of each member. */
export async function damageValues(machines: Three, digits: readonly number[]): Promise<void> {
  await machines[0].put('differs', 'original-0');
  for (const machine of machines) await machine.get('differs');
  await stopAll(machines);
  for (const [i, { dataDir }] of machines.entries()) {
    const path = join(dataDir, 'member', 'snap', 'db');
    writeFileSync(path, tampered(readFileSync(path), 'original-0', `original-${digits[i]}`));
  }
  await startAll(machines);
}

/** Gives each member other data, and follows the advice until only the second member runs. */
async function restoreSecondSide(site: Site, machines: Three): Promise<Finding> {
  const [, second] = machines;
  await damageValues(machines, [0, 1, 2]);
  const finding = await whenFound(machines, 'hash-mismatch');
  for (const command of stepOf(finding, /the data of each side/).commands) await runPrinted(site, command);
  const file = join(site.directory, `member-${await idOf(second)}.db`);
  await killAll(machines);
  await recoverAsPrinted(second, stepOf(finding, /saved file/), file);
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
      await expectOneCluster([first, second, third]);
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
        /let the doctor compare/,
      ).commands;
      await runPrinted(site, inspect.replace('DATA_DIR', third.dataDir).replace('NAME', third.name));
      await recover(findingIn(await examineAsPrinted(site, again), 'cluster-unreachable'), third, [first, second]);
      await expectOneCluster(machines);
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
      await recoverAsPrinted(first, stepOf(finding, /data is lost/));
      await expectOneCluster(machines);
    },
  },
  {
    name: 'the advice of the doctor unites a grown cluster whose members all have different data',
    async run(site) {
      const machines = await grow(site);
      const [first, second, third] = machines;
      await follow(await restoreSecondSide(site, machines), second, [first, third]);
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
      stepOf(await restoreSecondSide(site, machines), /"member add --learner"/);
      for (const machine of [first, third]) {
        const added = await ctl(second, 'member', 'add', '--learner', machine.name, `--peer-urls=${machine.peerUrl}`);
        await startAndPromote(site, machine, second, added);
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
      const finding = await whenFound(machines, 'hash-mismatch');
      const replace = stepOf(finding, /^Replace m3/);
      for (const { commands } of finding.steps.filter((step) => step !== replace))
        for (const command of commands) await runPrinted(site, command);
      await recoverAsPrinted(third, replace);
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
      await recoverAsPrinted(first, stepOf(finding, /data is lost/));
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
      moveAside(learner);
      await recoverAsPrinted(learner, stepOf(finding, /data is lost/));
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
        const step = stepOf(await whenFound([first, second], 'member-down'), /data is lost/);
        moveAside(third);
        if (kind === 'quorate') await recoverAsPrinted(third, step);
        else {
          const [remove = '', add = ''] = step.commands;
          await runPrinted(site, remove);
          startAsAdded(third, await runPrinted(site, add));
        }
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
      await recover(await whenFound([second], 'majority-lost'), second, [first, third, learner]);
      await expectOneCluster(machines);
      await waitUntil('a learner that serves', TIMEOUT_MS, () => learner.isHealthy());
      assert.equal((await learner.status())?.isLearner, true);
    },
  },
  {
    name: 'the advice of the doctor recovers a cluster of etcd34 from a lost majority',
    needs: ['etcd34'],
    async run(site) {
      const machines = await startWithoutAutopilot(site, 'etcd34');
      const [first, second, third] = machines;
      await second.get('key');
      await killAll([first, third]);
      const finding = await whenFound([second], 'majority-lost');
      await recover(finding, second, []);
      for (const add of stepOf(finding, followStep).commands) {
        const machine = [first, third].find(({ name }) => add.endsWith(name)) ?? assert.fail(add);
        await startAndPromote(site, machine, second, await runPrinted(site, add));
      }
      await expectOneCluster(machines);
    },
  },
  ...(['etcd34', 'etcd37'] as const).map(
    (kind): Scenario => ({
      name: `the advice of the doctor recovers a cluster of ${kind} from its learner`,
      needs: [kind],
      async run(site) {
        const machines = await startWithoutAutopilot(site, kind);
        const learner = await addLearner(site, machines[0]);
        await learner.waitForRange('a read', { key: Buffer.from('key'), serializable: true, revision: 2 }, TIMEOUT_MS);
        await killAll(machines);
        const step = await waitFor('the advice for the learner', TIMEOUT_MS, async () =>
          (await examine([learner])).flatMap(({ steps }) => steps).find(({ text }) => /stop the learner/.test(text)),
        );
        await recoverAsPrinted(learner, step, learner.dataDir);
        await expectOneCluster([learner]);
      },
    }),
  ),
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
      assert.doesNotMatch(JSON.stringify(findings), /member remove|--keep=http/);
      const finding = findingIn(findings, 'history-mismatch');
      assert.ok(finding.summary.includes(`${empty} at m2 and m3; instance ${real} at m1`), finding.summary);
      await killAll(others);
      assert.ok(stepOf(finding, /^Decide/).details?.some((one) => one.endsWith(`${real}: ${first.peerUrl}`)));
      await recoverAsPrinted(first, stepOf(finding, /no majority left/), first.dataDir);
      await follow(finding, first, others);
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
      const { commands } = stepOf(await whenFound(machines, 'cluster-unreachable'), /let the doctor compare/);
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
