import assert from 'node:assert/strict';
import { test } from 'node:test';
import { concatBytes, Deferred } from '@quorate/base';
import { writeFileDurably } from '@quorate/storage';
import type { Machine } from '../api.ts';
import { makeContext } from '../testing/make-context.ts';
import { ClusterState } from './cluster-state.ts';
import { restoreSnapshot, SnapshotStream, verifySnapshot } from './snapshot-stream.ts';
import { StateDigest } from './state-digest.ts';

function setUp(snapshot: () => unknown) {
  const restored: unknown[] = [];
  const machine: Machine = {
    apply() {},
    snapshot,
    async restore(given) {
      if (!(Symbol.asyncIterator in Object(given))) restored.push({ value: given });
      else for await (const record of given as AsyncIterable<unknown>) restored.push(record);
    },
  };
  const setup = makeContext({ machine });
  const { user } = setup.context;
  const cluster = new ClusterState();
  const frames: Uint8Array[] = [];
  const save = async (stream = new SnapshotStream(user, cluster)) => {
    for await (const chunk of stream.chunks()) frames.push(new Uint8Array(chunk));
    await writeFileDurably(setup.disk, '/file', concatBytes(frames));
    return stream;
  };
  const restore = (digest?: StateDigest) => restoreSnapshot(user, '/file', () => true, digest);
  return { ...setup, user, machine, cluster, restored, frames, save, restore };
}

test('values and records of each form come back as they were at the call, with the same digest', async () => {
  const large = new Uint8Array(300_000).fill(7);
  const records = [{ a: 1 }, undefined, large, Buffer.from('b'), null];
  async function* later() {
    yield* records;
  }
  const cases: [() => unknown, unknown[]][] = [
    ...[null, undefined, 'a', { next: 1 }, [1], large].map((value): [() => unknown, unknown[]] => [
      () => value,
      [{ value }],
    ]),
    [() => records.values(), records],
    [later, records],
    [() => ({ [Symbol.asyncIterator]: later }), records],
    [() => [].values(), []],
  ];
  for (const [snapshot, expected] of cases) {
    const { user, cluster, save, restore, restored, frames } = setUp(snapshot);
    const { bytes } = await save();
    const [digest, again] = [new StateDigest(), new SnapshotStream(user, cluster)];
    assert.deepEqual([(await restore(digest)).bytes, bytes], Array(2).fill(concatBytes(frames).length));
    assert.deepEqual(restored, expected);
    assert.equal(await again.digest(), digest.value);
  }
});

test('the sessions of the library pass through a snapshot in frames of limited size', async () => {
  const { cluster, save, restore, frames } = setUp(() => 1);
  cluster.nodes.open(4, { member: '1', nonce: 'n', replaces: 0 });
  const results = [['x'.repeat(200_000), 'y'.repeat(200_000)], [], ['z'.repeat(200_000), 5]];
  cluster.nodes.of('1')?.results.push(...results);
  await save();
  assert.deepEqual(
    frames.map(({ length }) => Math.round(length / 200_000)),
    [2, 1, 0],
  );
  assert.deepEqual((await restore()).cluster.nodes.of('1')?.results, results);
});

test('each flipped bit, cut and addition makes a snapshot damaged', async () => {
  const { save, user, disk } = setUp(() => [1, 2].values());
  await save();
  const good = (await disk.readFile('/file')).slice();
  await verifySnapshot(user, '/file');
  const flipped = Array.from(good, (byte, at) => good.with(at, byte ^ 1));
  const cut = Array.from(good, (_, at) => good.subarray(0, at));
  for (const bytes of [...flipped, ...cut, concatBytes([good, good.subarray(-8)])]) {
    await writeFileDurably(disk, '/file', bytes);
    await assert.rejects(verifySnapshot(user, '/file'), { code: 'replica/storage', message: /is damaged after byte/ });
  }
});

test('errors of snapshot and restore are errors of the machine, and so is a restore that ends early', async () => {
  const cause = new Error('bug');
  async function* failing() {
    yield 1;
    throw cause;
  }
  await assert.rejects(setUp(failing).save(), { code: 'replica/machine', message: /snapshot has failed: bug/, cause });
  await assert.rejects(async () => setUp(async () => 1).save(), /must not return a promise/);
  const unread = setUp(() => ({ next: () => Promise.reject(cause) }));
  new SnapshotStream(unread.user, unread.cluster).close();
  const { machine, save, restore } = setUp(() => [1].values());
  await save();
  machine.restore = () => {};
  await assert.rejects(restore(), { code: 'replica/machine', message: /before the last record/ });
  machine.restore = () => Promise.reject(cause);
  await assert.rejects(restore(), { code: 'replica/machine', message: /restore has failed/, cause });
});

test('a slow machine sends its records without a full frame, is reported once, and does not hold up a stop', async () => {
  let next = new Deferred();
  async function* slow() {
    for (;;) {
      yield await next.promise;
      next = new Deferred();
    }
  }
  const { clock, save, frames, problems, stop } = setUp(slow);
  const saved = save();
  const framesAfter = async (delayMs: number) => {
    await clock.advanceAsync(delayMs);
    next.resolve();
    await clock.settleAsync();
    return frames.length;
  };
  const counts = [];
  for (const delayMs of [500, 1, 500, 4_999, 4_999]) counts.push(await framesAfter(delayMs));
  assert.deepEqual([counts, problems], [[0, 1, 1, 2, 3], []]);
  await clock.advanceAsync(5_000);
  assert.equal(problems.length, 1);
  await clock.advanceAsync(20_000);
  assert.match(problems.join('\n'), /^machine.snapshot has given no record for 5 seconds.*$/);
  stop(new Error('stopped'));
  await assert.rejects(saved, /stopped/);
});

test('long snapshots and restores let the event loop run, and end at a stop', async () => {
  const { clock, save, restore, user, cluster, stop, frames } = setUp(() => Array(50).fill(1).values());
  clock.stepMs = 1;
  for (const work of [() => save(), () => restore()]) {
    let [turns, isOver] = [0, false];
    const count = () => {
      turns++;
      if (!isOver) clock.defer(count);
    };
    clock.defer(count);
    await work();
    isOver = true;
    assert.ok(turns > 5);
  }
  stop(new Error('stopped'));
  frames.length = 0;
  const digest = () => new SnapshotStream(user, cluster).digest();
  const waits = () => user.waits.wait(new Promise(() => {}));
  for (const work of [() => save(), () => restore(), digest, () => verifySnapshot(user, '/file'), waits])
    await assert.rejects(work, /stopped/);
});
