import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Clock, delay } from '@quorate/base';
import { runSteps } from '@quorate/simulated-io/node';
import type { Machine, Replica } from '../library/api.ts';
import { type SimulatedHost, SimulatedReplicas } from './simulated-replicas.ts';

const unchanged = () => ({});

/** Runs a script against simulated nodes whose machines list their commands. */
async function simulate(
  size: number,
  change: (machine: Machine, clock: Clock, id: string) => Partial<Machine>,
  script: (cluster: SimulatedReplicas, started: (host: SimulatedHost | undefined) => Promise<Replica>) => Promise<void>,
): Promise<string[]> {
  const lines: string[] = [];
  const machineOf = (id: string, clock: Clock): Machine => {
    const list: unknown[] = [];
    const machine: Machine = {
      apply: (command) => list.push(command),
      snapshot: () => list.values(),
      async restore(records) {
        list.length = 0;
        for await (const record of records as AsyncIterable<unknown>) list.push(record);
      },
    };
    return { ...machine, ...change(machine, clock, id) };
  };
  const onFailure = (_: SimulatedHost, error: unknown) => assert.ifError(error);
  const deps = { runSteps, machineOf, onFailure, onTrace: (line: string) => lines.push(line) };
  const cluster = new SimulatedReplicas(deps, 1, size);
  const started = async (host: SimulatedHost | undefined) => {
    while (host?.replica === undefined) await cluster.scheduler.delay(10);
    return host.replica;
  };
  let isOver = false;
  const result = script(cluster, started).finally(() => {
    isOver = true;
  });
  result.catch(() => {});
  assert.ok(await cluster.scheduler.run(() => isOver, 120_000), 'the script does not end');
  await result;
  return lines;
}

test('a snapshot arrives although its first record takes long, and the leader warns', async () => {
  let isSlow = false;
  const slowly = (machine: Machine, clock: Clock): Partial<Machine> => ({
    async *snapshot(info) {
      const records = [...(machine.snapshot(info) as Iterable<unknown>)];
      if (isSlow && records.length > 0) await delay(clock, 20_000);
      yield* records;
    },
  });
  const lines = await simulate(1, slowly, async (cluster, started) => {
    const first = await started(cluster.hosts[0]);
    for (let i = 0; i < 30; i++) await first.propose('x'.repeat(500));
    isSlow = true;
    const { id, url } = cluster.addHost(true);
    await first.addMember(id, url, { timeoutMs: 60_000 });
  });
  assert.ok(lines.some((line) => line.includes('machine.snapshot has given no record for 5 seconds')));
});

test('a restoring node says so in its status and its timeouts', async () => {
  const slowly = (machine: Machine, clock: Clock, id: string): Partial<Machine> => ({
    async restore(records, info) {
      if (id === '2' && info.position > 0) await delay(clock, 20_000);
      await machine.restore(records, info);
    },
  });
  await simulate(1, slowly, async (cluster, started) => {
    const first = await started(cluster.hosts[0]);
    await first.propose('a');
    const host = cluster.addHost(true);
    const second = await started(host);
    await first.addMember(host.id, host.url, { learner: true, timeoutMs: 3_000 }).catch(() => {});
    while (!second.status().isRestoring) await cluster.scheduler.delay(10);
    await assert.rejects(
      second.read(() => {}, { timeoutMs: 1_000 }),
      /is restoring a snapshot/,
    );
  });
});

test('a node has applied all acknowledged commands when it reports the role leader', async () => {
  await simulate(3, unchanged, async (cluster, started) => {
    const nodes = await Promise.all(cluster.hosts.map(started));
    await nodes[0]?.propose('a');
    const leader = nodes.findIndex((node) => node.status().role === 'leader');
    const position = new Promise((resolve) => {
      for (const node of nodes.toSpliced(leader, 1))
        node.on('role', (status) => status.role === 'leader' && resolve(status.position));
    });
    await nodes[leader]?.propose('b');
    cluster.removeHost(cluster.hosts[leader] as SimulatedHost);
    assert.equal(await position, 2);
  });
});

test('only with chooseLeader does a leader pass its role to the node with the highest leaderPriority', async () => {
  for (const chooseLeader of [true, false]) {
    const lines = await simulate(3, unchanged, async (cluster, started) => {
      for (const host of cluster.hosts)
        if (chooseLeader || host.id === '3')
          host.choice = { chooseLeader: true, leaderPriority: host.id === '3' ? 2 : 1 };
      const [first] = await Promise.all(cluster.hosts.map(started));
      await first?.transferLeadership(1);
      await cluster.scheduler.delay(2_000);
      const roles = cluster.hosts.map(({ replica }) => replica?.status().role);
      assert.equal(roles.indexOf('leader'), chooseLeader ? 2 : 0);
    });
    const transfers = lines.filter((line) =>
      line.includes('transfers the leadership the other member has a higher priority'),
    );
    assert.equal(transfers.length, Number(chooseLeader));
  }
});

test('a node with a stalled disk disconnects a removed node only after it has synced the removal', async () => {
  // Three of the five nodes commit the removal without the stalled node and the removed node.
  const lines = await simulate(5, unchanged, async (cluster, started) => {
    const [first, , , stalled] = await Promise.all(cluster.hosts.map(started));
    assert.ok(first !== undefined && stalled !== undefined);
    await first.transferLeadership('1');
    await stalled.propose('a');
    const disk = cluster.hosts[3]?.disk ?? assert.fail();
    disk.stalledUntilMs = cluster.scheduler.nowMs + 2000;
    cluster.scheduler.at(disk.stalledUntilMs, () => cluster.trace.add('4', 'disk works'));
    const removed = cluster.hosts[2] ?? assert.fail();
    cluster.removeHost(removed);
    await first.removeMember(removed.id);
    await cluster.scheduler.delay(1000);
    assert.deepEqual([stalled.status().members.length, cluster.scheduler.nowMs < disk.stalledUntilMs], [4, true]);
    await cluster.scheduler.delay(3000);
  });
  const events = lines.flatMap((line) => / 4:? +(disk works|removed remote peer)/.exec(line)?.[1] ?? []);
  assert.deepEqual(events, ['disk works', 'removed remote peer']);
});
