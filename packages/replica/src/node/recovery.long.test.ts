import assert from 'node:assert/strict';
import { cpSync, readdirSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { nextTurn, silentLogger } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { recoverReplica } from '../index.ts';
import { ListMachine, listCluster } from './testing/list-cluster.ts';
import { DurableList } from './testing/stored-list.ts';

const common = () => ({ machine: new ListMachine(), logger: silentLogger });

test('a new cluster continues a backup, with its positions and idempotency keys', async (t) => {
  const old = await listCluster(t, 3);
  const nodes = await old.startThree();
  await nodes[0].propose('a', { clientId: 'key' });
  await nodes[1].propose('b');
  const from = old.pathOf('state.backup');
  assert.deepEqual(await nodes[2].backup(from), { position: 2, version: 1 });
  await nodes[0].propose('later');
  await old.stopAll();
  const { peers, pathOf, startThree } = await listCluster(t, 3);
  const recover = (id: number) => recoverReplica({ ...common(), from, id, peers, dataDir: pathOf(id) });
  for (const id of [1, 2, 3]) await recover(id);
  await assert.rejects(recover(1), /has the files of a node/);
  const [first, second] = await startThree();
  assert.equal(await first.propose('a', { clientId: 'key' }), 1);
  await first.propose('c');
  assert.deepEqual(await second.list(), ['a', 'b', 'c']);
  assert.equal(second.status().position, 3);

  const options = { ...common(), id: 1, peers, dataDir: pathOf('other') };
  truncateSync(from, 40);
  await assert.rejects(
    recoverReplica({ ...options, from }),
    /neither a backup nor the directory of a node: it is damaged/,
  );
  await assert.rejects(recoverReplica({ ...options, from: pathOf('none') }), /neither a backup/);
});

test('a surviving node begins a new cluster at another address, with all commands of its log', async (t) => {
  const { startThree, start, stopAll, pathOf, spareUrl, peers } = await listCluster(t, 3, { snapshotEvery: 2 });
  const nodes = await startThree();
  for (const command of ['a', 'b', 'c']) await nodes[0].propose(command);
  const moved = { id: 'new', peers: { new: spareUrl }, dataDir: pathOf('new') };
  await assert.rejects(recoverReplica({ ...common(), ...moved, from: pathOf(1) }), { code: 'replica/storage' });
  await stopAll();
  await assert.rejects(
    recoverReplica({ ...common(), id: 1, peers, dataDir: pathOf('new'), from: pathOf(1) }),
    /this node alone/,
  );
  assert.equal((await recoverReplica({ ...common(), ...moved, from: pathOf(1) })).position, 3);
  const node = await start('new', moved);
  await node.propose('d');
  const url = peers[2] as string;
  const added = await start(4, { join: true, peers: { new: spareUrl, 4: url } });
  await node.addMember(4, url);
  assert.deepEqual(await added.list(), ['a', 'b', 'c', 'd']);
});

test('the copy of a running node names the way out, and can be recovered whichever of its files are older', async (t) => {
  const { start, pathOf, peers } = await listCluster(t, 1, { snapshotEvery: 4 });
  const copy = (from: string | number, to: string, part = '') =>
    cpSync(`${pathOf(from)}/replica/${part}`, `${pathOf(to)}/replica/${part}`, {
      recursive: true,
      filter: (path) => !path.includes('.lock'),
    });
  for (const [name, count] of [
    ['early', 2],
    ['late', 3],
  ] as const) {
    const node = await start(1);
    for (let i = 0; i < count; i++) await node.propose(name);
    while (name === 'late' && node.status().snapshotIndex === 0) await nextTurn(new NodeClock());
    await node.stop();
    copy(1, name);
  }
  for (const [older, position] of [
    ['wal', 4],
    ['snap', 5],
  ] as const) {
    copy('late', older);
    rmSync(`${pathOf(older)}/replica/${older}`, { recursive: true });
    copy('early', older, older);
    await assert.rejects(start(1, { dataDir: pathOf(older) }), /is damaged: .* recoverReplica saves what it can/);
    const paths = { dataDir: pathOf(`${older}-new`), from: pathOf(older) };
    const recovered = await recoverReplica({ ...common(), id: 1, peers, ...paths });
    assert.ok(recovered.position >= position, `${older}: ${recovered.position}`);
  }
});

test('a backup that fails leaves the earlier file and the node as they are', async (t) => {
  const { start, pathOf } = await listCluster(t, 1);
  const node = await start(1);
  await node.propose('a');
  writeFileSync(pathOf('file'), '');
  await assert.rejects(node.backup(`${pathOf('file')}/below`), { code: 'replica/storage' });
  await assert.rejects(node.backup(pathOf(1)), { code: 'replica/storage' });
  assert.deepEqual(readdirSync(pathOf('')), ['1', 'file']);
  assert.equal(await node.propose('b'), 2);
});

test('a machine that tells its position gets neither its snapshot nor its commands again', async (t) => {
  const { start, pathOf } = await listCluster(t, 1, { snapshotEvery: 3 });
  const machine = new DurableList(['imported']);
  const first = await start(1, { machine });
  await first.propose('a');
  await first.stop();
  cpSync(pathOf(1), pathOf('old'), { recursive: true });
  const second = await start(1, { machine });
  for (const command of ['b', 'c', 'd']) await second.propose(command, { clientId: command });
  await second.stop();
  const third = await start(1, { machine });
  await assert.rejects(third.propose('d', { clientId: 'd' }), { code: 'replica/invalid-result', mayBeApplied: true });
  assert.equal(await third.propose('e'), 6);
  assert.deepEqual(machine.calls, { apply: 5, restore: 1 });
  await third.stop();

  const empty = new DurableList();
  const restored = await start(1, { machine: empty });
  assert.deepEqual(await restored.read(() => empty.items), ['imported', 'a', 'b', 'c', 'd', 'e']);
  await restored.stop();
  const error = await start(1, { machine, dataDir: pathOf('old') }).then(
    ({ failure }) => failure,
    (error: Error) => error,
  );
  assert.match(error.message, /has stored command 5, but the log ends at command 1/);
  assert.equal(machine.items.length, 6);
});

test('a machine that has run in another cluster meanwhile gets the state of its directory only after a reset', async (t) => {
  for (const snapshotEvery of [2, 100]) {
    for (const isRecovered of [false, true]) {
      const { start, pathOf, peers } = await listCluster(t, 1, { snapshotEvery });
      const machine = new DurableList();
      const real = await start(1, { machine });
      await real.propose('a');
      await real.backup(pathOf('backup'));
      for (const command of ['b', 'c']) await real.propose(command);
      await real.stop();
      const options = { machine, dataDir: pathOf('other') };
      if (isRecovered) await recoverReplica({ ...options, id: 1, peers, from: pathOf('backup') });
      else machine.restore(machine.items, { position: 0, instance: '' });
      const other = await start(1, options);
      await other.propose('x');
      await other.stop();
      const [items, code] = [[...machine.items], 'replica/other-cluster'];
      await assert.rejects(start(1, { machine }), { code });
      for (const from of [pathOf('backup'), pathOf(1)])
        await assert.rejects(recoverReplica({ machine, dataDir: pathOf('new'), id: 1, peers, from }), { code });
      assert.deepEqual(machine.items, items);
      machine.restore(machine.items, { position: 0, instance: '' });
      const returned = await start(1, { machine });
      assert.deepEqual(await returned.read(() => machine.items), ['a', 'b', 'c']);
    }
  }
});

test("a method `position` of a machine is the machine's own business", async (t) => {
  const { start } = await listCluster(t, 1);
  const first = await start(1);
  await first.propose('a');
  await first.stop();
  const machine = Object.assign(new ListMachine(), { position: () => 1 });
  assert.deepEqual(await (await start(1, { machine })).read(() => machine.items), ['a']);
});

test('a machine that has run in a cluster does not found a second one, and says why', async (t) => {
  const { start, pathOf } = await listCluster(t, 1);
  const machine = new DurableList();
  const first = await start(1, { machine });
  await first.propose('a');
  await first.stop();
  const waiting = new AbortController();
  const logger = { ...silentLogger, warn: (text: string) => /waits for that cluster/.test(text) && waiting.abort() };
  const options = { machine, logger, dataDir: pathOf('empty'), signal: waiting.signal };
  await assert.rejects(start(1, options), { code: 'replica/aborted' });
  assert.equal(machine.storedPosition().position, 1);
});

test('a stored position does not count after a program without positions has run', async (t) => {
  const { start } = await listCluster(t, 1);
  const machine = new DurableList();
  const withoutPositions = {
    apply: (command: unknown) => machine.items.push(command),
    snapshot: () => machine.items,
    restore: (items: unknown) => Object.assign(machine, { items }),
  };
  for (const [command, program] of Object.entries({ a: machine, b: withoutPositions, c: machine })) {
    const node = await start(1, { machine: program });
    await node.propose(command);
    await node.stop();
  }
  assert.deepEqual(machine.items, ['a', 'b', 'c']);
});

test('a recovery from a directory that is older than the machine, or has no data, changes nothing', async (t) => {
  const { start, pathOf, peers } = await listCluster(t, 1);
  const machine = new DurableList();
  for (const command of ['a', 'b']) {
    const node = await start(1, { machine });
    await node.propose(command);
    await node.stop();
    cpSync(pathOf(1), pathOf(command), { recursive: true });
  }
  const three = await listCluster(t, 3);
  await (await three.start(1)).stop();
  const recover = (from: string) => recoverReplica({ id: 1, peers, machine, dataDir: pathOf('new'), from });
  await assert.rejects(recover(pathOf('a')), { code: 'replica/stale-log', message: /command 2, but .* command 1/ });
  await assert.rejects(recover(three.pathOf(1)), /has no data of a cluster/);
  assert.deepEqual([machine.items, machine.storedPosition().position], [['a', 'b'], 2]);
  assert.equal((await recover(pathOf('b'))).position, 2);
});

test('a wrong state that a power loss brings back after a repair is replaced again', async (t) => {
  const { start, pathOf } = await listCluster(t, 3);
  const machine = new DurableList();
  const [first, , third] = await Promise.all([
    start(1, { machine: new DurableList() }),
    start(2, { machine: new DurableList() }),
    start(3, { machine }),
  ]);
  for (const command of ['a', 'b']) await third.propose(command);
  await third.stop();
  const before = machine.storedPosition();
  const breakMachine = () => machine.restore(['a', 'wrong'], before);
  const itemsAfterStart = async () => {
    const node = await start(3, { machine, join: true });
    const items = await node.read(() => [...machine.items]);
    await node.stop();
    return items;
  };
  breakMachine();
  rmSync(pathOf(3), { recursive: true });
  assert.deepEqual(await itemsAfterStart(), ['a', 'b']);
  breakMachine();
  await first.propose('c');
  assert.deepEqual(await itemsAfterStart(), ['a', 'b', 'c']);
  const { restore } = machine.calls;
  await itemsAfterStart();
  assert.equal(machine.calls.restore, restore);
});

test('an empty node does not join a cluster that would replace the commands of another cluster', async (t) => {
  const { start, peers } = await listCluster(t, 2);
  const first = await start(1, { machine: new DurableList(), peers: { 1: peers[1] as string } });
  await first.propose('new');
  const machine = new DurableList();
  machine.restore(['acknowledged'], { position: 1, instance: 'earlier' });
  await assert.rejects(start(2, { machine, join: true }), /has the state of another cluster/);
  assert.deepEqual(machine.items, ['acknowledged']);
  machine.restore(machine.items, { position: 0, instance: '' });
  const second = await start(2, { machine, join: true });
  await first.addMember(2, peers[2] as string);
  assert.deepEqual(await second.read(() => machine.items), ['new']);
});

test('a recovered machine does not found a second cluster when its directory is missing', async (t) => {
  const { start, pathOf, peers } = await listCluster(t, 1);
  const machine = new DurableList();
  const old = await start(1, { machine });
  await old.propose('a');
  await old.stop();
  const recovered = { machine, dataDir: pathOf('recovered') };
  await recoverReplica({ ...common(), ...recovered, id: 1, peers, from: pathOf(1) });
  const missing = { machine, dataDir: pathOf('missing'), timeoutMs: 1000 };
  await assert.rejects(start(1, missing), { code: 'replica/timeout' });
  await (await start(1, recovered)).stop();
  await assert.rejects(start(1, missing), { code: 'replica/timeout' });
});
