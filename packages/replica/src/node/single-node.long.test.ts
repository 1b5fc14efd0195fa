import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import fs from 'node:fs';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { silentLogger } from '@quorate/base';
import { type ReplicaOptions, structuredCodec } from '../index.ts';
import { ListMachine, listCluster } from './testing/list-cluster.ts';

const machineWith = (methods: Partial<ListMachine>) => Object.assign(new ListMachine(), methods);

test('commands keep their order and their types through the log, snapshots and a reused machine', async (t) => {
  const commands = [
    1,
    'ä\ud800',
    null,
    undefined,
    { a: [true] },
    Uint8Array.of(1),
    Buffer.from('b'),
    'x'.repeat(600_000),
  ];
  for (const snapshotEvery of [1, undefined]) {
    const machine = new ListMachine();
    const { start } = await listCluster(t, 1, { machine, snapshotEvery });
    const node = await start(1);
    assert.deepEqual(await Promise.all(commands.map((each) => node.propose(each))), [1, 2, 3, 4, 5, 6, 7, 8]);
    while (snapshotEvery === 1 && node.status().snapshotIndex === 0) await node.propose('more');
    const { position } = node.status();
    await node[Symbol.asyncDispose]();
    await assert.rejects(node.propose(1), { code: 'replica/stopped', mayBeApplied: false });
    await start(1);
    assert.deepEqual([machine.items.slice(0, 8), machine.items.length], [commands, position]);
  }
});

test('commands and results are copies of their moment', async (t) => {
  const state = { sum: 0 };
  const apply = (bytes: unknown) => Object.assign(state, { sum: state.sum + Number((bytes as Uint8Array)[0]) });
  const node = await (await listCluster(t, 1)).start(1, { machine: machineWith({ apply }) });
  const bytes = Uint8Array.of(1);
  assert.deepEqual(await Promise.all([node.propose(bytes), node.propose(bytes.fill(5))]), [{ sum: 1 }, { sum: 6 }]);
});

test('values that JSON would change are rejected by their path, and another codec stores them', async (t) => {
  const { start, pathOf } = await listCluster(t, 1);
  await assert.rejects(start(1, { machine: machineWith({ snapshot: () => ({ users: new Map() }) }) }), {
    code: 'replica/machine',
    message: /value\.users has the type Map/,
  });
  const node = await start(1, { machine: machineWith({ apply: () => new Set() }) });
  const values = [new Date(0), 1n, Number.NaN, new Map([[1, 2]]), undefined];
  for (const value of values)
    await assert.rejects(node.propose({ a: [value] }), { code: 'replica/invalid-argument', message: /value\.a\[0]/ });
  await assert.rejects(node.propose(1), { code: 'replica/invalid-result', mayBeApplied: true });
  await node.stop();
  const structured = await start(1, { codec: structuredCodec, dataDir: pathOf('other') });
  await structured.propose(values);
  assert.deepEqual(await structured.list(), [values]);
});

test('a machine that throws stops its node, and a corrected one has every command', async (t) => {
  const { start } = await listCluster(t, 1, { snapshotEvery: 1 });
  const cause = new Error('broken');
  const machine: ListMachine = machineWith({
    apply(command) {
      if (machine.items.push(command) === 2) throw cause;
    },
  });
  const node = await start(1, { machine });
  await node.propose('good');
  await assert.rejects(node.propose('bad'), {
    code: 'replica/machine',
    message: /command 2/,
    cause,
    mayBeApplied: true,
  });
  assert.equal((await node.failure).cause, cause);
  await assert.rejects(start(1, { machine }), { code: 'replica/machine' });
  await assert.rejects(start(1, { machine: machineWith({ restore: async () => {} }) }), /before the last record/);
  assert.deepEqual(await (await start(1)).list(), ['good', 'bad']);
});

test('a failed snapshot is logged once, and the node keeps its log', async (t) => {
  const { start } = await listCluster(t, 1, { snapshotEvery: 1 });
  const machine = new ListMachine();
  const error = t.mock.fn();
  const node = await start(1, { machine, logger: { ...silentLogger, error } });
  machine.snapshot = () => assert.fail('broken');
  for (const command of [1, 2, 3]) await node.propose(command);
  assert.equal(error.mock.callCount(), 1);
  assert.match(node.metrics(), /^replica_snapshot_failures_total 1$/m);
  assert.doesNotMatch(node.metrics(), /^etcd_/m);
  await node.stop();
  assert.deepEqual(await (await start(1)).list(), [1, 2, 3]);
});

test('a command above the limit and calls beyond the queues are refused without an effect', async (t) => {
  const node = await (await listCluster(t, 3)).start(1);
  const mebibyte = new Uint8Array(1024 * 1024);
  await assert.rejects(node.propose(new Uint8Array(mebibyte.length + 1)), { code: 'replica/too-large' });
  for (const [count, command] of [
    [100_000, undefined],
    [257, mebibyte],
  ] as const) {
    const controller = new AbortController();
    const options = { signal: controller.signal, timeoutMs: Number.POSITIVE_INFINITY };
    const waiting = Promise.all(Array.from({ length: count }, () => node.propose(command, options)));
    await assert.rejects(node.propose(command), { code: 'replica/overloaded', mayBeApplied: false });
    controller.abort('enough');
    await assert.rejects(waiting, { code: 'replica/aborted', cause: 'enough', mayBeApplied: false });
    assert.deepEqual(getEventListeners(controller.signal, 'abort'), []);
  }
});

test('every call ends at its timeout and by its signal, and names the cause', async (t) => {
  const { start, spareUrl } = await listCluster(t, 3);
  await assert.rejects(start(1, { join: true, timeoutMs: 200 }), { code: 'replica/timeout' });
  const node = await start(1);
  for (const [options, error] of [
    [{ timeoutMs: 20 }, { code: 'replica/timeout', message: /there is no leader; node 2 at /, mayBeApplied: false }],
    [{ signal: AbortSignal.abort() }, { code: 'replica/aborted' }],
  ] as const) {
    await assert.rejects(node.propose(1, options), error);
    await assert.rejects(
      node.read(() => 1, options),
      error,
    );
    await assert.rejects(node.addMember(4, spareUrl, options), error);
    await assert.rejects(node.removeMember(2, options), error);
    await assert.rejects(node.transferLeadership(2, options), error);
  }
});

test('mistyped options are named before anything is written', async (t) => {
  const { start, pathOf } = await listCluster(t, 1);
  for (const [name, options, message] of [
    ['an unknown option', { datadir: 'x' }, /unknown option datadir;/],
    ['NaN as the id', { id: Number.NaN }, /an id must be/],
    ['an id that is not among the peers', { id: 2 }, /peers must contain this node/],
    ['peers as an array', { peers: ['a:1'] }, /peers must be an object/],
    ['two peers with one address', { peers: { 1: 'a:1', 2: 'HTTP://A:1/' } }, /two peers/],
    ['https without TLS', { peers: { 1: 'https://a:1' } }, /without the option tls/],
    ['a peer without a port', { peers: { 1: 'a' } }, /host:port/],
    ['an asynchronous apply', { machine: machineWith({ apply: async () => {} }) }, /synchronous/],
    ['a machine without snapshot', { machine: { apply() {} } }, /machine.snapshot must be a function/],
    ['an empty caFile', { tls: { certFile: 'a', keyFile: 'b', caFile: '' } }, /caFile/],
    ['a text as electionMs', { electionMs: '100' }, /electionMs/],
    ['a text as chooseLeader', { chooseLeader: 'yes' }, /chooseLeader/],
    ['a negative priority', { chooseLeader: true, leaderPriority: -1 }, /leaderPriority/],
    ['a controller as the signal', { signal: new AbortController() }, /AbortSignal/],
  ] as const) {
    await assert.rejects(
      start(1, options as Partial<ReplicaOptions>),
      { code: 'replica/invalid-argument', message },
      name,
    );
  }
  assert.equal(fs.existsSync(pathOf(1)), false);
});

test('a directory that is in use, damaged or deleted is refused', async (t) => {
  const { start, pathOf, spareUrl } = await listCluster(t, 1, { snapshotEvery: 1 });
  const node = await start(1);
  await assert.rejects(start(1), { code: 'replica/network' });
  await assert.rejects(start(1, { listen: spareUrl }), {
    code: 'replica/storage',
    message: /in use .* in this process/,
  });
  while (node.status().snapshotIndex === 0) await node.propose('command');
  await node.stop();
  const path = pathOf(`1/replica/snap/${node.status().snapshotIndex.toString(16).padStart(16, '0')}.snap.db`);
  const whole = fs.readFileSync(path);
  for (const damaged of [
    whole.subarray(0, -8),
    whole.subarray(0, 20),
    whole.with(-11, 0),
    Buffer.alloc(whole.length),
  ]) {
    fs.writeFileSync(path, damaged);
    await assert.rejects(start(1), { code: 'replica/storage', message: /damaged.*move the directory aside/ });
  }
  fs.writeFileSync(path, whole);
  const restarted = await start(1);
  await restarted.list();
  fs.rmSync(pathOf('1/replica/wal'), { recursive: true, maxRetries: 5 });
  assert.equal((await restarted.failure).code, 'replica/storage');
  await assert.rejects(start(1), /has run before, but .* has no log/);
});

test('a machine serves one replica at a time, and a logger may use JSON', async (t) => {
  const lines: string[] = [];
  const log = (...args: unknown[]) => void lines.push(JSON.stringify(args));
  const { start } = await listCluster(t, 3, {
    machine: new ListMachine(),
    logger: { debug: log, info: log, warn: log, error: log },
  });
  await start(1);
  await assert.rejects(start(2), /another replica uses this machine/);
  assert.match(lines.join(), /"remote-peer-id":"2"/);
});

test('the snapshot of a machine that has never started is not kept', async (t) => {
  const { start } = await listCluster(t, 1);
  await assert.rejects(start(1, { machine: machineWith({ snapshot: () => 5 }) }), /machine.restore has failed/);
  assert.equal(await (await start(1)).propose('a'), 1);
});

test('a log that has lost applied commands is refused and stays as it is, although its damage looks like a torn end', async (t) => {
  const { start, pathOf } = await listCluster(t, 1);
  const node = await start(1);
  for (let command = 0; command < 30; command++) await node.propose(command);
  await node.stop();
  const path = pathOf('1/replica/wal/0000000000000000-0000000000000000.wal');
  fs.truncateSync(path, 200_000);
  const whole = fs.readFileSync(path);
  let frame = 0;
  for (let i = 0; i < 20; i++) frame += 8 + 8 * Math.ceil(whole.readUInt32LE(frame) / 8);
  for (const damaged of [
    whole.with(frame + 2, 1),
    whole.with(frame + 5, 1),
    Buffer.from(whole).fill(0, frame, frame + 512),
    whole.subarray(0, frame),
    Buffer.alloc(0),
  ]) {
    fs.writeFileSync(path, damaged);
    await assert.rejects(start(1), {
      code: 'replica/storage',
      message: /damaged.*has applied.*move the directory aside/,
    });
    assert.equal(Buffer.compare(fs.readFileSync(path), damaged), 0);
  }
  fs.rmSync(path);
  await assert.rejects(start(1), /has no log/);
  fs.writeFileSync(path, whole);
  // A crash may tear the stored index.
  fs.writeFileSync(pathOf('1/replica/applied'), Buffer.alloc(12, 1));
  assert.equal((await (await start(1)).list()).length, 30);
});

test('a start ends at its signal while restore waits, and the machine is free once that has ended', async (t) => {
  const { start } = await listCluster(t, 1);
  const controller = new AbortController();
  let finish = () => {};
  const waiting = new Promise<void>((resolve) => {
    finish = resolve;
  });
  const machine: ListMachine = machineWith({
    async restore(records) {
      await ListMachine.prototype.restore.call(machine, records);
      controller.abort();
      await waiting;
    },
  });
  await assert.rejects(start(1, { machine, signal: controller.signal }), { code: 'replica/aborted' });
  await assert.rejects(start(1, { machine }), /its restore still runs/);
  finish();
  await setImmediate();
  assert.equal(await (await start(1, { machine })).propose('a'), 1);
});

test('a node stops while the records of its snapshot never end', async (t) => {
  const { start } = await listCluster(t, 1, { snapshotEvery: 1 });
  const machine = new ListMachine();
  const node = await start(1, { machine });
  const stalled = new Promise<void>((resolve) => {
    machine.snapshot = async function* () {
      yield 'first';
      await new Promise(() => resolve());
    };
  });
  await node.propose('a');
  await stalled;
  await node.stop();
  assert.deepEqual(await (await start(1)).list(), ['a']);
});

test('errors of the codec name it, and errors of the logger stop nothing', async (t) => {
  const broken = () => assert.fail('broken');
  const { start } = await listCluster(t, 1, { logger: { debug: broken, info: broken, warn: broken, error: broken } });
  const node = await start(1, { codec: { encode: () => Uint8Array.of(1), decode: broken } });
  await assert.rejects(node.propose('a'), { code: 'replica/machine', message: /^the codec cannot decode command 1/ });
});
