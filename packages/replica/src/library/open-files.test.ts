import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type MemoryDisk, utf8ToBytes } from '@quorate/base';
import { writeFileDurably } from '@quorate/storage';
import { DurableList, StoredList } from '../node/testing/stored-list.ts';
import { peersOf, urlOf } from './testing/make-context.ts';
import { electionMs, withNodes } from './testing/scripted-nodes.ts';

const [snap, wal] = ['/data/replica/snap', '/data/replica/wal'];
const otherCluster = { code: 'replica/other-cluster', message: /state of another cluster than the directory/ };
const listed = async (disk: MemoryDisk, folder: string, suffix: string) =>
  (await disk.list(folder)).filter((name) => name.endsWith(suffix)).map((name) => `${folder}/${name}`);

test(
  'a restart finds all commands in the newest snapshot and the log, and old files go',
  withNodes(1, async (nodes) => {
    const { disk } = nodes.diskOf(1);
    const commands = Array.from({ length: 45 }, (_, i) => String(i).repeat(500));
    const node = await nodes.start(1, { snapshotEvery: 4 });
    for (const command of commands) {
      await node.propose(command);
      await nodes.delay(3);
    }
    await nodes.delay(electionMs);
    nodes.crash(1);
    assert.ok((await listed(disk, snap, '.snap')).length <= 6);
    const leftovers = [`${snap}/tmp123`, `${snap}/00000000000000ff.snap.db`];
    for (const path of [...leftovers, `${snap}/notes`]) await writeFileDurably(disk, path, utf8ToBytes('x'));
    const again = await nodes.start(1);
    assert.deepEqual(await again.list(), commands);
    assert.ok(again.machine.calls.apply < 8);
    await again.stop();
    assert.deepEqual(await Promise.all([...leftovers, `${snap}/notes`].map((path) => disk.exists(path))), [
      false,
      false,
      true,
    ]);
    assert.equal((await listed(disk, snap, '.snap.db')).length, 1);
  }),
);

test(
  'a start has applied the committed log, although no leader is there',
  withNodes(3, async (nodes) => {
    const all = await nodes.startThree();
    for (const command of ['a', 'b', 'c']) await all[0].propose(command);
    await all[0].stop({ timeoutMs: 0.1 });
    nodes.crash(2);
    nodes.crash(3);
    const again = await nodes.start(1);
    assert.deepEqual([again.machine.items, again.status().role], [['a', 'b', 'c'], 'follower']);
    await again.stop();
    const moved = { ...peersOf(1, 2), 3: urlOf(9) };
    await assert.rejects(nodes.start(1, { peers: moved }), {
      code: 'replica/other-cluster',
      message: /node 3 has the URL/,
    });
  }),
);

test(
  'the directory of another node, another cluster or an etcd is refused',
  withNodes(1, async (nodes) => {
    const node = await nodes.start(1);
    await node.propose('a');
    await node.stop();
    const tls = { certFile: 'a', keyFile: 'b', caFile: 'c' };
    await nodes.diskOf(1).disk.makeDirectory('/etcd/member/snap');
    for (const [name, options, message] of [
      ['another cluster name', { cluster: 'other' }, /belongs to the cluster "", not "other"/],
      ['TLS for a cluster without it', { tls, peers: { 1: 'node-1:7000' } }, /runs without the option tls/],
      ['another id', { id: 2, peers: { 2: urlOf(1) } }, /belongs to node 1 at .*, not to node 2/],
      ['another URL', { peers: { 1: urlOf(2) } }, /belongs to node 1 at .*, not to node 1 at http:..node-2/],
      ['a directory of etcd', { dataDir: '/etcd' }, /directory of an etcd member/],
    ] as const)
      await assert.rejects(nodes.start(1, options), { code: 'replica/other-cluster', message }, name);
    await nodes.diskOf(1).disk.makeDirectory('/data/member/snap');
    assert.deepEqual(await (await nodes.start(1)).list(), ['a']);
  }),
);

const damages: Record<string, (disk: MemoryDisk) => Promise<unknown>> = {
  'has lost its log and its snapshots': async (disk) => {
    await disk.removeAll(wal);
    await disk.removeAll(snap);
  },
  'has lost its log and its applied index': async (disk) => {
    await disk.removeAll(wal);
    await disk.remove('/data/replica/applied');
  },
  'has lost its state': async (disk) => disk.remove((await listed(disk, snap, '.snap.db'))[0] as string),
  'has a flipped bit in its state': async (disk) =>
    disk.rot((await listed(disk, snap, '.snap.db'))[0] as string, 20, 1),
  'has lost the applied end of its log': async (disk) => {
    const [path = ''] = await listed(disk, wal, '.wal');
    const position = Buffer.from(await disk.readFile(path)).indexOf('the last command');
    disk.cut(path, position);
  },
};
for (const [name, damage] of Object.entries(damages)) {
  test(
    `a directory that ${name} is refused as damaged`,
    withNodes(1, async (nodes) => {
      const node = await nodes.start(1, { snapshotEvery: 2 });
      await Promise.all([node.propose('a'), node.propose('b')]);
      await nodes.delay(electionMs);
      await node.propose('the last command');
      await node.stop();
      await damage(nodes.diskOf(1).disk);
      await assert.rejects(nodes.start(1), { code: 'replica/storage', message: /is damaged/ });
    }),
  );
}

test(
  'a node stops when its log cannot be synced, or when its directory is gone',
  withNodes(1, async (nodes) => {
    const node = await nodes.start(1);
    await node.propose('a');
    await nodes.delay(electionMs);
    nodes.diskOf(1).plannedFaults.push({ operation: 'datasync', skip: 0, fault: 'fail' });
    await assert.rejects(node.propose('b'), { code: 'replica/storage', mayBeApplied: true });
    await nodes.until(() => node.failures.length > 0);
    const again = await nodes.start(1);
    await again.propose('c');
    await nodes.delay(electionMs);
    await nodes.diskOf(1).disk.removeAll('/data');
    await nodes.until(() => again.failures.length > 0);
    assert.equal(again.failures[0]?.code, 'replica/storage');
  }),
);

test(
  'a machine that stores its position gets no command twice, unless its state is in doubt',
  withNodes(1, async (nodes) => {
    const machine = new DurableList();
    /** Runs the node for one command. @returns the number of restores at its start */
    const run = async (command: string, used: StoredList = machine) => {
      Object.assign(used.calls, { apply: 0, restore: 0 });
      const node = await nodes.start(1, { machine: used });
      const { restore, apply } = used.calls;
      assert.ok(restore > 0 || apply === 0);
      await node.propose(command);
      await nodes.delay(electionMs / 2);
      await node.stop();
      return restore;
    };
    assert.deepEqual([await run('a'), await run('b'), await run('c')], [1, 0, 0]);
    assert.deepEqual(machine.items, ['a', 'b', 'c']);
    await run('d', new StoredList());
    const doubted = machine.storedPosition();
    assert.equal(await run('e'), 1, 'a program without positions has run');
    machine.restore(['wrong'], doubted);
    assert.equal(await run('f'), 1, 'a power loss has brought the doubted state back');
    assert.equal(await run('g'), 0);
    assert.deepEqual(machine.items, [...'abcdefg']);
    machine.restore(machine.items, { ...machine.storedPosition(), position: 9 });
    await assert.rejects(nodes.start(1, { machine }), { code: 'replica/stale-log' });
  }),
);

test(
  'a node refuses a machine with the state of another cluster, and leaves both as they are',
  withNodes(1, async (nodes) => {
    const run = async (dataDir: string, machine: DurableList, command: string, snapshotEvery: number) => {
      const node = await nodes.start(1, { dataDir, machine, snapshotEvery });
      await node.propose(command);
      await nodes.delay(electionMs);
      await node.stop();
    };
    // The directory has its instance in the snapshot, or only in the log. Both clusters have the same cluster id.
    for (const every of [1, 100]) {
      const [real, other] = [new DurableList(), new DurableList()];
      await run(`/real-${every}`, real, 'a', every);
      await run(`/other-${every}`, other, 'x', every);
      const stored = real.storedPosition();
      for (const state of [stored, { ...stored, position: 0 }, { position: 1, instance: 'recovery-7' }]) {
        real.restore(['a'], state);
        await assert.rejects(run(`/other-${every}`, real, 'y', every), otherCluster);
        assert.deepEqual([real.items, real.storedPosition()], [['a'], state]);
      }
      await run(`/other-${every}`, other, 'y', every);
      assert.deepEqual([other.items, other.calls.restore], [['x', 'y'], 1]);
      real.restore(['a'], { position: 0, instance: '' });
      await run(`/other-${every}`, real, 'z', every);
      assert.deepEqual(real.items, ['x', 'y', 'z']);
    }
  }),
);

test(
  'a directory that has never reached its cluster refuses a machine that has run',
  withNodes(3, async (nodes) => {
    await (await nodes.start(1, { machine: new DurableList() })).stop();
    const machine = new DurableList();
    machine.restore(['a'], { position: 1, instance: 'other' });
    await assert.rejects(nodes.start(1, { machine }), otherCluster);
    assert.deepEqual([machine.items, machine.storedPosition()], [['a'], { position: 1, instance: 'other' }]);
  }),
);

test(
  'a node that has lost its directory joins its own cluster with the state of its machine',
  withNodes(3, async (nodes) => {
    const machine = new DurableList();
    const [, , three] = await nodes.startThree((id) => (id === 3 ? { machine } : {}));
    await three.propose('a');
    await three.stop();
    nodes.wipe(3);
    assert.deepEqual(await (await nodes.start(3, { machine, join: true })).list(), ['a']);
  }),
);

test(
  'a machine that stores its position gets a command only after the own log has it',
  withNodes(3, async (nodes) => {
    const [one, two, three] = await nodes.startThree((id) => (id === 3 ? { machine: new DurableList() } : {}));
    for (const [id, node, items] of [
      [2, two, ['2']],
      [3, three, ['2']],
    ] as const) {
      nodes.diskOf(id).stalledUntilMs = nodes.scheduler.nowMs + electionMs / 2;
      await one.propose(String(id));
      await nodes.delay(electionMs / 4);
      assert.deepEqual(node.machine.items, items);
      await nodes.delay(electionMs);
    }
    assert.deepEqual(three.machine.items, ['2', '3']);
  }),
);

test(
  'an old copy of a directory stops its node, also at each later start',
  withNodes(3, async (nodes) => {
    const [one, , three] = await nodes.startThree();
    await three.stop();
    const { disk } = nodes.diskOf(3);
    const paths = [...(await listed(disk, wal, '.wal')), '/data/replica/applied'];
    const copies = await Promise.all(paths.map(async (path) => (await disk.readFile(path)).slice()));
    const later = await nodes.start(3);
    await later.propose('a');
    await later.stop();
    for (const [i, path] of paths.entries()) await writeFileDurably(disk, path, copies[i] as Uint8Array);
    const error = await nodes.start(3).then(
      (node) => nodes.until(() => node.failures.length > 0).then(() => node.failures[0]),
      (cause) => cause,
    );
    assert.equal(error.code, 'replica/stale-log');
    await one.stop();
    await assert.rejects(nodes.start(3), { code: 'replica/stale-log' });
  }),
);
