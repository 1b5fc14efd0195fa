import assert from 'node:assert/strict';
import { test } from 'node:test';
import { writeFileDurably } from '@quorate/storage';
import { DurableList } from '../node/testing/stored-list.ts';
import type { ReplicaOptions } from './api.ts';
import { peersOf } from './testing/make-context.ts';
import { electionMs, withNodes } from './testing/scripted-nodes.ts';

const alone = { dataDir: '/new', peers: peersOf(1) };

test(
  'a new cluster continues a durable backup, with its positions and idempotency keys',
  withNodes(1, async (nodes) => {
    const old = await nodes.start(1);
    await old.propose('a', { clientId: 'c' });
    await old.propose('b');
    assert.deepEqual(await old.backup('/backup'), { position: 2, version: 1 });
    const { instance } = old.status();
    nodes.crash(1);
    await writeFileDurably(nodes.diskOf(2).disk, '/backup', await nodes.diskOf(1).disk.readFile('/backup'));
    const options = { dataDir: '/new', peers: peersOf(1, 2) };
    const machine = new DurableList(['replaced']);
    assert.deepEqual(await nodes.recover(1, '/backup', { ...options, machine }), { position: 2, version: 1 });
    assert.deepEqual([machine.items, machine.storedPosition()], [['a', 'b'], { position: 2, instance: 'recovery' }]);
    await nodes.recover(2, '/backup', options);
    await assert.rejects(nodes.recover(2, '/backup', options), { code: 'replica/invalid-argument' });
    const [one, two] = await Promise.all([nodes.start(1, { ...options, machine }), nodes.start(2, options)]);
    assert.match(machine.storedPosition().instance, /^recovery-\d+$/);
    assert.deepEqual([await two.propose('a', { clientId: 'c' }), await one.propose('c')], [1, 3]);
    assert.deepEqual(await two.list(), ['a', 'b', 'c']);
    assert.notEqual(one.status().instance, instance);
    assert.deepEqual(machine.storedPosition(), { position: 3, instance: one.status().instance });
  }),
);

test(
  'a backup that fails or is aborted leaves the earlier file and the node as they are',
  withNodes(1, async (nodes) => {
    const node = await nodes.start(1);
    const { disk, plannedFaults } = nodes.diskOf(1);
    await node.backup('/backup');
    const earlier = (await disk.readFile('/backup')).slice();
    await node.propose('a');
    await nodes.delay(electionMs);
    plannedFaults.push({ operation: 'sync', pathSuffix: '.unfinished', skip: 0, fault: 'fail' });
    await assert.rejects(node.backup('/backup'), { code: 'replica/storage' });
    const controller = new AbortController();
    let isReleased = false;
    const machine: ReplicaOptions['machine'] = node.machine;
    machine.snapshot = function* () {
      try {
        controller.abort();
        for (;;) yield new Uint8Array(100_000);
      } finally {
        isReleased = true;
      }
    };
    await assert.rejects(node.backup('/backup', { signal: controller.signal }), { code: 'replica/aborted' });
    assert.ok(isReleased);
    assert.deepEqual([await disk.readFile('/backup'), (await disk.list('/')).sort()], [earlier, ['backup', 'data']]);
    assert.equal(await node.propose('b'), 2);
  }),
);

test(
  'a backup on a follower has every acknowledged command, or needs a leader',
  withNodes(3, async (nodes) => {
    const [one, , three] = await nodes.startThree();
    nodes.isolate(3);
    await one.propose('a');
    await assert.rejects(three.backup('/backup', { timeoutMs: 20 }), { code: 'replica/timeout' });
    nodes.isolate();
    assert.equal((await three.backup('/backup')).position, 1);
  }),
);

test(
  'a surviving node begins a new cluster with all commands of its log',
  withNodes(3, async (nodes) => {
    const [one] = await nodes.startThree();
    await one.propose('a');
    await one.removeMember(3);
    await one.propose('b');
    nodes.isolate(1);
    await assert.rejects(one.propose('unconfirmed', { timeoutMs: 20 }), { mayBeApplied: true });
    nodes.crash(1);
    await assert.rejects(nodes.recover(1, '/data', { dataDir: '/new', peers: peersOf(1, 2) }), /with this node alone/);
    nodes.problems.length = 0;
    assert.deepEqual(await nodes.recover(1, '/data', alone), { position: 3, version: 1 });
    assert.deepEqual(nodes.problems, []);
    const recovered = await nodes.start(1, alone);
    assert.deepEqual(await recovered.list(), ['a', 'b', 'unconfirmed']);
    assert.equal(recovered.status().members.length, 1);
  }),
);

test(
  'a recovery refuses a source without data, a damaged one, and one behind the machine',
  withNodes(1, async (nodes) => {
    const machine = new DurableList();
    const node = await nodes.start(1, { machine });
    await node.list();
    await node.stop();
    assert.equal((await nodes.recover(1, '/data', { ...alone, dataDir: '/without-commands' })).position, 0);
    const again = await nodes.start(1, { machine });
    await again.propose('a');
    await again.backup('/backup');
    await again.stop();
    await (await nodes.start(1, { dataDir: '/empty', peers: peersOf(1, 2, 3) })).stop();
    const { disk } = nodes.diskOf(1);
    const { instance } = machine.storedPosition();
    machine.restore(['a', 'later'], { position: 2, instance });
    disk.rot('/backup', (await disk.readFile('/backup')).length - 10, 1);
    await disk.makeDirectory('/bare/replica/snap');
    for (const [from, code, message] of [
      ['/data', 'replica/stale-log', /has stored command 2, but .data ends at command 1/],
      ['/empty', 'replica/storage', /has no data of a cluster/],
      ['/bare', 'replica/storage', /has no snapshot/],
      ['/backup', 'replica/storage', /neither a backup nor .* it is damaged/],
      ['/missing', 'replica/storage', /neither a backup nor .*: (?!it is damaged)/],
    ] as const) {
      await assert.rejects(nodes.recover(1, from, { ...alone, machine }), { code, message }, from);
      assert.deepEqual(machine.items, ['a', 'later'], from);
    }
    machine.restore(['foreign'], { position: 5, instance: 'other' });
    await assert.rejects(nodes.recover(1, '/data', { ...alone, machine }), { code: 'replica/other-cluster' });
    assert.deepEqual(machine.items, ['foreign']);
    for (const stored of [
      { position: 1, instance },
      { position: 5, instance: 'recovery-7' },
    ]) {
      machine.restore(['replaced'], stored);
      await nodes.recover(1, '/data', { ...alone, dataDir: `/new-${stored.position}`, machine });
      assert.deepEqual(machine.items, ['a']);
    }
  }),
);

test(
  'a recovery warns of a damaged log, and keeps the commands before the damage',
  withNodes(1, async (nodes) => {
    const node = await nodes.start(1);
    for (const command of ['a', 'the damaged command', 'c', 'd']) await node.propose(command);
    await node.stop();
    const { disk } = nodes.diskOf(1);
    const path = `/data/replica/wal/${(await disk.list('/data/replica/wal')).find((name) => name.endsWith('.wal'))}`;
    disk.rot(path, Buffer.from(await disk.readFile(path)).indexOf('the damaged command'), 1);
    assert.equal((await nodes.recover(1, '/data', alone)).position, 1);
    assert.match(nodes.problems.join(), /a part of the log cannot be read/);
  }),
);
