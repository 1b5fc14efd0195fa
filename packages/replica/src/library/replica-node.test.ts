import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Deferred } from '@quorate/base';
import { StoredList } from '../node/testing/stored-list.ts';
import type { Applied, ReplicaEvent } from './api.ts';
import { seriesOf, urlOf } from './testing/make-context.ts';
import { electionMs, withNodes } from './testing/scripted-nodes.ts';

const invalid = { code: 'replica/invalid-argument', mayBeApplied: false };

test(
  'a single node applies commands in their order, and reports its status',
  withNodes(1, async (nodes) => {
    const node = await nodes.start(1);
    const startMs = nodes.scheduler.nowMs;
    assert.notEqual(await node.read(() => node.status().instance), undefined);
    assert.deepEqual(await Promise.all(['a', { b: 1 }, undefined].map((command) => node.propose(command))), [1, 2, 3]);
    assert.ok(nodes.scheduler.nowMs - startMs < electionMs / 4, 'a single node waits for no election');
    assert.deepEqual(await node.list(), ['a', { b: 1 }, undefined]);
    await nodes.delay(electionMs);
    const { instance, commitIndex, appliedIndex, snapshotIndex, lastEntry, term, ...status } = node.status();
    assert.deepEqual(status, {
      id: '1',
      role: 'leader',
      leader: '1',
      position: 3,
      version: 1,
      isRestoring: false,
      members: [{ id: '1', url: urlOf(1), isLearner: false, isConnected: true }],
    });
    assert.deepEqual([lastEntry, appliedIndex, snapshotIndex], [{ term, index: commitIndex }, commitIndex, 0]);
    assert.equal(seriesOf(node.metrics(), 'replica_position'), 3);
    await nodes.delay(12 * electionMs);
    assert.equal(node.status().commitIndex, commitIndex, 'an idle node writes nothing');
    await node[Symbol.asyncDispose]();
    assert.deepEqual([node.status().role, node.status().leader], ['stopped', undefined]);
    assert.deepEqual([node.process.files.size, node.process.isMachineReleased], [0, true]);
    await assert.rejects(node.propose('c'), { code: 'replica/stopped', mayBeApplied: false });
    await assert.rejects(node.list(), { code: 'replica/stopped' });
    assert.deepEqual([node.failures, nodes.problems], [[], []]);
  }),
);

test(
  'calls with wrong arguments fail without an effect, and the limits themselves pass',
  withNodes(1, async (nodes) => {
    const node = await nodes.start(1, { commandBytesMax: 8 });
    const options = [
      { clientId: '' },
      { clientId: 7 },
      { clientId: 'c'.repeat(257) },
      { sequence: 1 },
      { clientId: 'c', sequence: 0 },
      { clientid: 'c' },
      { timeoutMs: 0 },
    ];
    // @ts-expect-error
    for (const each of options) await assert.rejects(node.propose('a', each), invalid, JSON.stringify(each));
    const calls = [
      () => node.propose(new Map()),
      // @ts-expect-error
      () => node.read('a'),
      // @ts-expect-error
      () => node.read(() => 1, { clientId: 'c' }),
      () => node.addMember('a b', urlOf(2)),
      () => node.addMember(2, 'https://node-2:7000'),
      // @ts-expect-error
      () => node.addMember(2, urlOf(2), { learner: 1 }),
      // @ts-expect-error
      () => node.addMember(2, urlOf(2), { isLearner: true }),
      () => node.removeMember(-1),
      () => node.transferLeadership(1.5),
      () => node.backup(''),
      // @ts-expect-error
      () => node.backup(7),
      // @ts-expect-error
      async () => node.on('roles', () => {}),
      // @ts-expect-error
      async () => node.on('role', 7),
      // @ts-expect-error
      async () => node.on('applied', 7),
    ];
    for (const call of calls) await assert.rejects(call, invalid, String(call));
    await assert.rejects(node.propose(new Uint8Array(9)), { code: 'replica/too-large', mayBeApplied: false });
    assert.equal(await node.propose(new Uint8Array(8), { clientId: 'c'.repeat(256) }), 1);
    assert.equal(await node.propose('a', { timeoutMs: 100 }), 2);
    const error = new Error('of the reader');
    await assert.rejects(
      node.read(() => assert.fail(error)),
      error,
    );
  }),
);

test(
  'a named command is applied once, through any node and after a power loss of all',
  withNodes(3, async (nodes) => {
    const [one, two, three] = await nodes.startThree();
    assert.equal(await two.propose('a', { clientId: 'c' }), 1);
    assert.equal(await three.propose('a', { clientId: 'c', sequence: 1 }), 1);
    assert.equal(await one.propose('b', { clientId: 'c', sequence: 2 }), 2);
    await assert.rejects(two.propose('a', { clientId: 'c' }), { code: 'replica/stale-sequence' });
    await assert.rejects(two.propose('x', { clientId: 'd', sequence: 2 }), { code: 'replica/session-expired' });
    assert.equal(await three.propose('c'), 3);
    for (const id of [1, 2, 3]) nodes.crash(id);
    const again = await nodes.startThree();
    assert.equal(await again[2].propose('b', { clientId: 'c', sequence: 2 }), 2);
    for (const node of again) assert.deepEqual([await node.list(), node.failures], [['a', 'b', 'c'], []]);
  }),
);

test(
  'commands that a dead leader has lost are applied once and in order by the next',
  withNodes(3, async (nodes) => {
    const [, two, three] = await nodes.startThree();
    const results = ['a', 'b'].map((command) => two.propose(command));
    await nodes.delay(0.1);
    const crashMs = nodes.scheduler.nowMs;
    nodes.crash(1);
    results.push(two.propose('c'));
    const read = three.list();
    assert.deepEqual(await Promise.all(results), [1, 2, 3]);
    assert.ok(nodes.scheduler.nowMs - crashMs < electionMs, 'refused connections start the election early');
    await read;
    assert.deepEqual(await three.list(), ['a', 'b', 'c']);
    assert.deepEqual(
      three.status().members.map(({ isConnected }) => isConnected),
      [false, true, true],
    );
  }),
);

test(
  'calls of an isolated node time out with the cause, or wait until it is connected',
  withNodes(3, async (nodes) => {
    const [one, , three] = await nodes.startThree();
    nodes.isolate(3);
    await one.propose('a');
    const sent = assert.rejects(three.propose('lost', { timeoutMs: 10 }), {
      code: 'replica/timeout',
      mayBeApplied: true,
    });
    const read = three.list();
    await sent;
    await nodes.delay(8 * electionMs);
    await assert.rejects(three.propose('unsent', { timeoutMs: 10 }), {
      code: 'replica/timeout',
      mayBeApplied: false,
      message: /^no result within 10 ms: there is no leader; node 1 at .*; node 2 at /,
    });
    assert.match(nodes.problems.join('\n'), /^there is no leader/m);
    const waiting = three.propose('b');
    nodes.isolate();
    assert.equal((await read)[0], 'a');
    assert.equal(await waiting, 2);
    assert.deepEqual(await one.list(), ['a', 'b']);
  }),
);

test(
  'a leader that stops hands over at once, and its waiting calls fail',
  withNodes(3, async (nodes) => {
    const [one, two, three] = await nodes.startThree();
    const waiting = assert.rejects(one.addMember(4, urlOf(4)), { code: 'replica/stopped', mayBeApplied: false });
    const startMs = nodes.scheduler.nowMs;
    await one.stop();
    assert.ok(nodes.scheduler.nowMs - startMs < electionMs / 4);
    assert.ok([two, three].some((node) => ['2', '3'].includes(node.status().leader ?? '')));
    await waiting;
    assert.equal(await two.propose('a'), 1);
  }),
);

test(
  'a node joins as a learner, votes, leads and is removed, and its events tell that',
  withNodes(1, async (nodes) => {
    const one = await nodes.start(1, { machine: new StoredList(['initial']) });
    await one.propose('a');
    const two = await nodes.start(2, { join: true });
    const seen: Record<string, unknown[]> = { role: [], leader: [], members: [], version: [] };
    for (const event of Object.keys(seen) as ReplicaEvent[]) {
      two.on(event, (status) => {
        const members = status.members.map(({ id, isLearner }) => (isLearner ? `(${id})` : id)).join();
        seen[event]?.push(event === 'members' ? members : status[event]);
      });
    }
    two.on('role', () => assert.fail('this listener is removed'))();
    await assert.rejects(two.propose('early', { timeoutMs: 10 }), /needs addMember/);
    assert.deepEqual(seen, { role: ['joining'], leader: [undefined], members: [''], version: [1] });
    await one.addMember(2, urlOf(2), { learner: true });
    assert.equal(await two.propose('b'), 3);
    assert.deepEqual(await two.list(), ['initial', 'a', 'b']);
    await nodes.delay(electionMs);
    assert.equal(two.status().role, 'learner');
    await one.addMember(2, urlOf(2));
    await two.transferLeadership(2);
    assert.equal(two.status().role, 'leader');
    await two.removeMember(2);
    await nodes.until(() => two.process.isMachineReleased);
    assert.deepEqual(seen.role, ['joining', 'learner', 'follower', 'leader', 'follower', 'removed']);
    assert.deepEqual(seen.leader?.filter(Boolean), ['1', '2', '1']);
    assert.deepEqual(seen.members?.slice(0, 3), ['', '1,(2)', '1,2']);
    assert.deepEqual([seen.version, two.failures], [[1], []]);
    assert.match(nodes.problems.join('\n'), /^node 2 was removed/m);
    await assert.rejects(two.propose('c'), { code: 'replica/removed' });
    assert.equal(await one.propose('c'), 4);
    nodes.crash(1);
    const again = await nodes.start(1);
    assert.deepEqual(
      again.status().members.map(({ id }) => id),
      ['1'],
      'the removal is durable',
    );
    nodes.wipe(2);
    await assert.rejects(nodes.start(2, { join: true }), { code: 'replica/removed' });
  }),
);

test(
  'a node that was removed while it was down stops when it meets the others',
  withNodes(3, async (nodes) => {
    const [one, two, three] = await nodes.startThree();
    await three.stop();
    await two.removeMember(3);
    await nodes.delay(electionMs);
    const role = await nodes.start(3).then(
      async (node) => {
        await nodes.until(() => node.process.isMachineReleased);
        return `replica/${node.status().role}`;
      },
      ({ code }) => code,
    );
    assert.equal(role, 'replica/removed');
    assert.equal(await one.propose('a'), 1);
  }),
);

test(
  'a listener gets each command, and a snapshot in place of the missed ones',
  withNodes(3, async (nodes) => {
    const [one, , three] = await nodes.startThree(() => ({ snapshotEvery: 2 }));
    const events: Applied[] = [];
    three.on('applied', (event) => events.push(event));
    const removeOnce = three.on('applied', ({ position }) => {
      assert.equal(position, 1);
      removeOnce();
    });
    await Promise.all([three.propose({ a: 1 }), three.propose('b')]);
    nodes.isolate(3);
    await nodes.delay(electionMs / 2);
    for (let i = 0; i < 20; i++) await one.propose(i);
    await nodes.delay(electionMs / 2);
    const restored = new Deferred();
    const restore = three.machine.restore.bind(three.machine);
    three.machine.restore = (...args) => restored.promise.then(() => restore(...args));
    nodes.isolate();
    await nodes.until(() => three.status().isRestoring);
    await assert.rejects(
      three.read(() => {}, { timeoutMs: 10 }),
      /waits for machine.restore/,
    );
    await assert.rejects(one.transferLeadership(3, { timeoutMs: 100 }), /node 3 restores a snapshot/);
    restored.resolve();
    await three.propose('c');
    assert.deepEqual(await three.list(), await one.list());
    assert.deepEqual(events, [
      { kind: 'command', position: 1, command: { a: 1 }, result: 1 },
      { kind: 'command', position: 2, command: 'b', result: 2 },
      { kind: 'snapshot', position: 22 },
      { kind: 'command', position: 23, command: 'c', result: 23 },
    ]);
    assert.ok(three.status().snapshotIndex > 20);
    await three.stop();
    const states = (await nodes.diskOf(3).disk.list('/data/replica/snap')).filter((name) => name.endsWith('.db'));
    assert.equal(states.length, 1);
    assert.deepEqual((await nodes.start(3)).machine.items, one.machine.items);
  }),
);

test(
  'a machine that throws stops its node once, and a corrected machine has every command',
  withNodes(1, async (nodes) => {
    const node = await nodes.start(1);
    await node.propose('a');
    const cause = new Error('bug');
    node.machine.apply = () => assert.fail(cause);
    await assert.rejects(node.propose('b'), { code: 'replica/machine', mayBeApplied: true, cause });
    await nodes.delay(electionMs);
    assert.deepEqual([node.status().role, node.failures.map(({ code }) => code)], ['stopped', ['replica/machine']]);
    assert.deepEqual(await (await nodes.start(1)).list(), ['a', 'b']);
  }),
);

test(
  'a start ends at its timeout while restore waits, and the machine is free afterwards',
  withNodes(1, async (nodes) => {
    const [machine, restored] = [new StoredList(), new Deferred()];
    machine.restore = () => restored.promise;
    const start = nodes.start(1, { machine, timeoutMs: 3 * electionMs });
    await assert.rejects(start, { code: 'replica/timeout', message: /waits for machine.restore/ });
    assert.equal(nodes.processOf(1).isMachineReleased, false);
    restored.resolve();
    await nodes.delay(1);
    assert.equal(nodes.processOf(1).isMachineReleased, true);
  }),
);

test(
  'a wiped node gives no majority to a node that lacks a command, and recovers',
  withNodes(3, async (nodes) => {
    const [one, two] = await nodes.startThree();
    nodes.isolate(2);
    await one.propose('a');
    nodes.crash(1);
    nodes.crash(3);
    nodes.wipe(3);
    nodes.isolate();
    const three = await nodes.start(3, { join: true });
    await assert.rejects(
      three.read(() => {}, { timeoutMs: 5 * electionMs }),
      /has lost its directory/,
    );
    assert.deepEqual([three.status().role, two.status().leader], ['recovering', undefined]);
    await nodes.start(1);
    assert.equal(await three.propose('b'), 2);
    assert.deepEqual(await two.list(), ['a', 'b']);
  }),
);

test(
  'the cluster uses a new version when all nodes have it, and an older node stops',
  withNodes(3, async (nodes) => {
    const newer = () => ({ machine: Object.assign(new StoredList(), { version: 2 }) });
    const [oldOne, oldTwo, three] = await nodes.startThree();
    await oldOne.stop();
    const one = await nodes.start(1, newer());
    await oldTwo.stop();
    const two = await nodes.start(2, newer());
    await one.transferLeadership(1);
    await nodes.delay(2 * electionMs);
    assert.equal(one.status().version, 1);
    await three.stop();
    const upgraded = await nodes.start(3, newer());
    await nodes.delay(2 * electionMs);
    assert.deepEqual(
      [one, two, upgraded].map((node) => node.status().version),
      [2, 2, 2],
    );
    await upgraded.stop();
    await assert.rejects(nodes.start(3), { code: 'replica/version' });
  }),
);

test(
  'a node whose state differs from that of the majority stops, and does not start again',
  withNodes(3, async (nodes) => {
    const [one, two, three] = await nodes.startThree();
    await one.propose('a');
    three.machine.items.push('stray');
    await nodes.delay(13 * electionMs);
    assert.deepEqual(
      [one, two, three].map(({ failures }) => failures[0]?.code),
      [undefined, undefined, 'replica/diverged'],
    );
    await assert.rejects(nodes.start(3), { code: 'replica/diverged', message: /an earlier run/ });
    await nodes.start(3, { compareStates: false });
  }),
);

test(
  'a founder with another initial state is refused, and keeps that state',
  withNodes(3, async (nodes) => {
    const [one] = await Promise.all([nodes.start(1), nodes.start(2)]);
    await nodes.delay(electionMs / 2);
    const machine = new StoredList(['imported']);
    await assert.rejects(nodes.start(3, { machine }), {
      code: 'replica/other-cluster',
      message: /another initial state/,
    });
    nodes.wipe(3);
    await nodes.start(3, { join: true });
    assert.equal(await one.propose('a'), 1);
    assert.deepEqual(machine.items, ['imported']);
  }),
);
