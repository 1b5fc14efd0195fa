import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { test } from 'node:test';
import { silentLogger } from '@quorate/base';
import { type Machine, type Replica, recoverReplica } from '../index.ts';
import { hasRole, ListMachine, listCluster } from './testing/list-cluster.ts';
import { StoredList } from './testing/stored-list.ts';

const itemsOf = (node: Replica, machine: StoredList) => node.read(() => [...machine.items]);

const hasVersion = (node: Replica, wanted: number): Promise<void> =>
  new Promise((resolve) => void node.on('version', ({ version }) => version === wanted && resolve()));

/** Version 2 knows the command `double`. */
function counter(own: number): Machine<string, number | string, number> & { count: number } {
  return {
    version: own,
    count: 0,
    apply(command, _position, version) {
      if (command === 'add') return ++this.count;
      if (own < 2 || version < 2) return 'unknown command';
      this.count *= 2;
      return this.count;
    },
    snapshot() {
      return this.count;
    },
    restore(count) {
      this.count = count;
    },
  };
}

test('a repair applies no command twice to a machine that keeps its state, also if the node starts first', async (t) => {
  for (const startsFirst of [false, true]) {
    const { start, pathOf, stopAll } = await listCluster(t, 3);
    const machine = new StoredList();
    const startOthers = () => Promise.all([2, 3].map((id) => start(id, { machine: new StoredList() })));
    const [first, others] = await Promise.all([start(1, { machine }), startOthers()]);
    for (const node of [first, ...others]) await node.propose(node.status().id);
    await itemsOf(first, machine);
    await (startsFirst ? stopAll() : first.stop());
    rmSync(pathOf(1), { recursive: true });
    const repaired = await start(1, { machine });
    if (startsFirst) await startOthers();
    assert.deepEqual(await itemsOf(repaired, machine), ['1', '2', '3']);
  }
});

test('a node that joins gets the data with which the first node has begun', async (t) => {
  const { start, peers, spareUrl } = await listCluster(t, 1);
  const first = await start(1, { machine: new StoredList(['imported']) });
  await first.propose('a');
  const machine = new StoredList();
  const second = await start(2, { machine, join: true, peers: { ...peers, 2: spareUrl } });
  await first.addMember(2, spareUrl);
  assert.deepEqual(await itemsOf(second, machine), ['imported', 'a']);
});

test('a founder with another initial state is refused at every start, and keeps that state', async (t) => {
  const { start, pathOf } = await listCluster(t, 3);
  const [first] = await Promise.all([1, 2].map((id) => start(id, { machine: new StoredList() })));
  await first?.propose('a');
  const machine = new StoredList(['imported']);
  for (let i = 0; i < 2; i++) {
    const error = await start(3, { machine }).then(
      ({ failure }) => failure,
      (error: Error) => error,
    );
    assert.match(error.message, /another initial state/);
    assert.deepEqual(machine.items, ['imported']);
  }
  rmSync(pathOf(3), { recursive: true });
  assert.deepEqual(await itemsOf(await start(3, { machine, join: true }), machine), ['a']);
});

test('a cluster uses a new version when all members have it, and a node with an older one stops', async (t) => {
  const { start, pathOf } = await listCluster(t, 3, { snapshotEvery: 1 });
  const nodes = await Promise.all([1, 2, 3].map((id) => start(id, { machine: counter(1) })));
  await nodes[0]?.propose('add');
  const machines = [counter(2), counter(2), counter(2)];
  for (const [i, machine] of machines.entries()) {
    if (i > 0) assert.equal(await nodes[0]?.propose('double'), 'unknown command');
    await nodes[i]?.stop();
    nodes[i] = await start(i + 1, { machine });
  }
  await Promise.all(nodes.map((node) => hasVersion(node, 2)));
  assert.equal(await nodes[0]?.propose('double'), 2);
  assert.deepEqual(await Promise.all(nodes.map((node, i) => node.read(() => machines[i]?.count))), [2, 2, 2]);
  await nodes[2]?.propose('add');
  await nodes[2]?.stop();
  const tooOld = {
    code: 'replica/version',
    message: /uses version 2 of the machine, but this node has only version 1/,
  };
  const startOld = async () => {
    throw await (await start(3, { machine: counter(1) })).failure;
  };
  await assert.rejects(startOld, tooOld);
  rmSync(pathOf(3), { recursive: true });
  await assert.rejects(startOld, tooOld);
});

test('a node whose state differs from that of the majority stops, and says why', async (t) => {
  const { start } = await listCluster(t, 3, { electionMs: 150 });
  const machines = [new StoredList(), new StoredList(), new StoredList()];
  const [first, , third] = await Promise.all(machines.map((machine, i) => start(i + 1, { machine })));
  await first?.propose({ a: 1, b: 2 });
  await Promise.all([first, third].map((node) => node?.read(() => {})));
  // The order of properties is no difference.
  (machines[0] as StoredList).items[0] = { b: 2, a: 1 };
  (machines[2] as StoredList).items[0] = { a: 2, b: 1 };
  await first?.propose('b');
  const { code, message } = (await third?.failure) ?? assert.fail();
  assert.equal(code, 'replica/diverged');
  assert.match(message, /state of node 3 differs from that of the nodes 1, 2/);
  assert.equal(await first?.propose('c'), 3);
  await assert.rejects(start(3, { machine: machines[2] as StoredList }), { code: 'replica/diverged' });
});

test('two nodes that differ both keep serving, and log an error', async (t) => {
  let report = (_: string) => {};
  const logged = new Promise<string>((resolve) => {
    report = resolve;
  });
  const { start } = await listCluster(t, 2, {
    electionMs: 150,
    logger: { ...silentLogger, error: (text) => report(text) },
  });
  const machine = new StoredList();
  const [first, second] = await Promise.all([start(1, { machine }), start(2, { machine: new StoredList() })]);
  await first.read(() => machine.items.push('stray'));
  await second.propose('a');
  assert.match(await logged, /no majority tells which one is right/);
  assert.equal(await second.propose('b'), 2);
});

test('the first node of a grown cluster is warned, and rejoins when it has lost its directory', async (t) => {
  const { start, peers, spareUrl, pathOf } = await listCluster(t, 1);
  const first = await start(1);
  await first.propose('a');
  const joining = { join: true, peers: { ...peers, 2: spareUrl } };
  const second = await start(2, joining);
  await first.addMember(2, spareUrl);
  await second.propose('b');
  await first.stop();
  const warnings: string[] = [];
  const again = await start(1, { logger: { ...silentLogger, warn: (text) => warnings.push(text) } });
  await again.propose('c');
  await again.transferLeadership(2);
  await again.stop();
  assert.match(warnings.join(), /may start a second cluster/);
  rmSync(pathOf(1), { recursive: true });
  const wiped = await start(1);
  assert.notEqual(wiped.status().role, 'leader');
  assert.deepEqual(await wiped.list(), ['a', 'b', 'c']);

  // Nothing can tell it while the other node is down. It stops when that node calls.
  await Promise.all([wiped.stop(), second.stop()]);
  rmSync(pathOf(1), { recursive: true });
  const alone = await start(1);
  await alone.propose('x');
  await start(2, joining);
  assert.match((await alone.failure).message, /This node has 1 commands, and they have 3/);
});

test('the only node with data is not told to move it aside for an empty cluster', async (t) => {
  const { start, peers } = await listCluster(t, 3);
  const first = await start(1, { peers: { 1: peers[1] as string } });
  await first.propose('a');
  await first.stop();
  const others = await Promise.all([start(2), start(3)]);
  await Promise.all(others.map((node) => node.list()));
  await Promise.race(others.map((node) => hasRole(node, 'leader')));
  const { message } = await start(1).then(
    ({ failure }) => failure,
    (error: Error) => error,
  );
  assert.match(message, /To keep the data of this node, stop the nodes 2, 3/);
  assert.doesNotMatch(message, /move the directory aside/);
});

test('the advice for a node whose majority has founded a second cluster keeps its data', async (t) => {
  const { start, startThree, stopAll, pathOf, peers } = await listCluster(t, 3);
  const [, , third] = await startThree();
  await third.propose('real');
  await stopAll();
  const wipe = () => [1, 2].map((id) => rmSync(pathOf(id), { recursive: true }));
  wipe();
  const [first] = await Promise.all([start(1), start(2)]);
  await first.propose('other');
  await assert.rejects(start(3), /To keep the data of this node, stop all nodes. Call recoverReplica/);
  await stopAll();
  const alone = { peers: { 3: peers[3] as string }, dataDir: pathOf('recovered') };
  await recoverReplica({ ...alone, id: 3, machine: new ListMachine(), from: pathOf(3) });
  const recovered = await start(3, alone);
  wipe();
  const joined = await start(1, { join: true });
  await recovered.addMember(1, peers[1] as string);
  assert.deepEqual(await joined.list(), ['real']);
});

test('commands at the end of the log count, although no leader has confirmed them since the start', async (t) => {
  const { start, startThree, pathOf } = await listCluster(t, 3, { electionMs: 1000 });
  const [first, ...others] = await startThree();
  await first.list();
  if (first.status().role !== 'leader') await first.transferLeadership(1);
  // A node appends commands only after the cluster has opened its session. A read does not wait for that.
  await first.propose('confirmed');
  await Promise.all(others.map((node) => node.stop()));
  const options = { timeoutMs: 100 };
  await Promise.allSettled([first.propose('a', options), first.propose('b', { ...options, clientId: 'key' })]);
  const [own, other] = [first.status(), others[0].status()];
  assert.ok(own.lastEntry.index > Math.max(own.commitIndex, other.lastEntry.index));
  await first.stop();
  for (const id of [2, 3]) rmSync(pathOf(id), { recursive: true });
  await Promise.all([2, 3].map(async (id) => (await start(id, { electionMs: 300 })).list()));
  const { message } = await start(1).then(
    ({ failure }) => failure,
    (error: Error) => error,
  );
  assert.match(message, /This node has 3 commands, and they have 0. To keep the data of this node/);
});

test('founders serve no read before they have compared their initial states', async (t) => {
  const { start } = await listCluster(t, 3);
  const readInstance = async (id: number) => {
    const node = await start(id);
    return node.read(() => node.status().instance);
  };
  // The entry that compares the initial states also gives the cluster its instance.
  for (const instance of await Promise.all([1, 2, 3].map(readInstance))) assert.notEqual(instance, undefined);
});
