import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Disk, equalBytes, hasCode, latin1FromBytes, MemoryDisk, SeededRandom, utf8ToBytes } from '@quorate/base';
import { decodeWalMetadata, encodeWalMetadata } from './raft-codec.ts';
import { readWal, repairWal, validSnapshotEntries, verifyWal, walExists } from './read-wal.ts';
import { newDisk } from './testing/new-disk.ts';
import { type Entry, type HardState, zeroSnapshot } from './types.ts';
import { Wal, type WalOptions } from './wal.ts';

const directory = '/member/wal';
const ids = { nodeId: 0xc437c30fb21fc940n, clusterId: 0x1801409957a4e74cn };
const metadata = encodeWalMetadata(ids);
/** These are the options of the server, except for the size of segments. */
const options: WalOptions = { directory, segmentBytes: 8192, sharesEntryData: true };

async function newWal(ownOptions: Partial<WalOptions> = {}) {
  const { disk, deps } = await newDisk();
  return { disk, deps, wal: await Wal.create(deps, { ...options, ...ownOptions }, metadata) };
}

const withCode = (code: string) => (error: unknown) => hasCode(error, code);

function entry(index: number, term = 1, size = 20): Entry {
  return { term, index, type: 0, data: new Uint8Array(size).fill(index) };
}

function range(from: number, to: number, term = 1, size = 20): Entry[] {
  return Array.from({ length: to - from }, (_, i) => entry(from + i, term, size));
}

/** Converts entries to plain values, because the data that is read are views of another class. */
function plain(entries: readonly Entry[]): unknown[] {
  return entries.map(({ term, index, type, data }) => ({ term, index, type, data: latin1FromBytes(data) }));
}

async function overwrite(disk: Disk, path: string, position: number, bytes: Uint8Array): Promise<void> {
  const file = await disk.open(path, { write: true });
  await file.write([bytes], position);
  await file.sync();
  await file.close();
}

async function truncate(disk: Disk, path: string, size: number): Promise<void> {
  const file = await disk.open(path, { write: true });
  await file.truncate(size);
  await file.close();
}

const first = `${directory}/0000000000000000-0000000000000000.wal`;

test('a new log has the bytes that etcd 3.4.23 writes', async () => {
  const { disk, deps, wal } = await newWal({ segmentBytes: 64_000_000 });
  const bytes = await disk.readFile(first);
  assert.equal(bytes.length, 64_000_000);
  assert.equal(
    bytes.subarray(0, 88).toHex(),
    [
      '0400000000000084' + '08041000' + '00000000',
      '1f00000000000081' + '080110b0ec96b3071a15' + '08c092ff90fbe1f09bc40110ccce93bd9593d08018' + '00',
      '0e00000000000082' + '08051094a9e8f20f1a0408001000' + '0000',
      '0000000000000000',
    ].join(''),
  );
  assert.deepEqual(await disk.list('/member'), ['wal']);
  assert.equal(await walExists(deps, directory), true);
  await wal.close();
});

test('reading a log returns the synced entries and the last hard state', async () => {
  const { deps, wal } = await newWal();
  wal.append({ term: 1, vote: 2n ** 63n + 5n, commit: 0 }, range(1, 4));
  await wal.sync();
  wal.append({ term: 3, vote: 0n, commit: 2 }, range(3, 6, 3, 0));
  await wal.sync();
  wal.append({ term: 3, vote: 0n, commit: 4 }, []);
  assert.equal(wal.mustSync, false);
  await wal.close();
  const opened = await Wal.open(deps, options);
  assert.deepEqual(plain(opened.content.entries), plain([...range(1, 3), ...range(3, 6, 3, 0)]));
  assert.deepEqual(opened.content.hardState, { term: 3, vote: 0n, commit: 4 });
  assert.deepEqual(decodeWalMetadata(opened.wal.metadata), ids);
  assert.equal(opened.wal.lastIndex, 5);
  await opened.wal.close();
  const read = await readWal(deps, directory, zeroSnapshot);
  assert.deepEqual(plain(read.entries), plain(opened.content.entries));
});

test('a new segment has its name and its first records, and a finished one is cut after its last record', async () => {
  const { disk, deps, wal } = await newWal();
  let next = 1;
  while (wal.segments.length < 4) {
    wal.append({ term: 2, vote: 7n, commit: next - 1 }, range(next, next + 5, 2, 500));
    next += 5;
    await wal.sync();
  }
  assert.deepEqual(
    wal.segments.map(({ name }) => name),
    [
      '0000000000000000-0000000000000000.wal',
      '0000000000000001-0000000000000015.wal',
      '0000000000000002-0000000000000029.wal',
      '0000000000000003-000000000000003d.wal',
    ],
  );
  const finished = await disk.readFile(first);
  assert.ok(finished.length > 8192 && finished.length % 8 === 0);
  const second = await disk.readFile(`${directory}/0000000000000001-0000000000000015.wal`);
  assert.equal(second.subarray(8, 11).toHex(), '080410');
  await assert.rejects(Wal.open(deps, options), { code: 'wal/locked' });
  await wal.close();
  for (const name of await disk.list(directory)) assert.ok(!name.endsWith('.tmp'), name);
  const { wal: again, content } = await Wal.open(deps, options);
  assert.deepEqual(plain(content.entries), plain(range(1, next, 2, 500)));
  again.append(undefined, [entry(next, 3)]);
  await again.sync();
  await again.close();
  assert.equal((await readWal(deps, directory, zeroSnapshot)).entries.length, next);
});

test('one append may exceed the segment size by far, and one sync may begin several segments', async () => {
  const { deps, wal } = await newWal();
  wal.append({ term: 1, vote: 1n, commit: 0 }, range(1, 100, 1, 700));
  for (let i = 100; i < 200; i += 20) wal.append({ term: 1, vote: 1n, commit: i }, range(i, i + 20, 1, 700));
  await wal.sync();
  wal.append(undefined, range(200, 201));
  await wal.sync();
  assert.equal(wal.segments.length, 7);
  await wal.close();
  const { entries, hardState } = await readWal(deps, directory, zeroSnapshot);
  assert.deepEqual(plain(entries), plain([...range(1, 200, 1, 700), ...range(200, 201)]));
  assert.equal(hardState.commit, 180);
});

test('entries appended during a sync are written by the next one, and each caller waits for its own entries', async () => {
  const waiting: (() => void)[] = [];
  const disk = new MemoryDisk({
    settle: (operation, path) =>
      operation === 'datasync' && path.endsWith('.wal') && isBlocked
        ? new Promise((resolve) => waiting.push(resolve))
        : undefined,
  });
  let isBlocked = false;
  const { deps } = await newDisk(disk);
  const wal = await Wal.create(deps, options, metadata);
  isBlocked = true;
  const done: number[] = [];
  wal.append(undefined, [entry(1)]);
  const a = wal.sync().then(() => done.push(1));
  wal.append(undefined, [entry(2)]);
  const b = wal.sync().then(() => done.push(2));
  wal.append(undefined, [entry(3)]);
  const c = wal.sync().then(() => done.push(3));
  await new Promise(setImmediate);
  const writes = disk.operations('write');
  waiting.shift()?.();
  await a;
  assert.deepEqual(done, [1]);
  await new Promise(setImmediate);
  assert.equal(disk.operations('write'), writes + 1);
  waiting.shift()?.();
  await Promise.all([b, c]);
  assert.deepEqual(done, [1, 2, 3]);
  isBlocked = false;
  await wal.close();
  assert.equal((await readWal(deps, directory, zeroSnapshot)).entries.length, 3);
});

test('the log is read from a snapshot record, and rejects a snapshot with another term or without a record', async () => {
  const { deps, wal } = await newWal();
  const voters = [1n, 2n ** 64n - 1n];
  const confState = { voters, learners: [3n], votersOutgoing: [], learnersNext: [], autoLeave: false };
  wal.append({ term: 1, vote: 1n, commit: 9 }, range(1, 30, 1, 700));
  await wal.saveSnapshot({ index: 5, term: 1, confState });
  await wal.saveSnapshot({ index: 25, term: 1 });
  wal.append({ term: 1, vote: 1n, commit: 9 }, range(30, 40, 1, 700));
  await wal.sync();
  await wal.close();
  assert.deepEqual(plain((await readWal(deps, directory, { index: 5, term: 1 })).entries), plain(range(6, 40, 1, 700)));
  await assert.rejects(readWal(deps, directory, { index: 5, term: 2 }), withCode('wal/snapshot-mismatch'));
  await assert.rejects(readWal(deps, directory, { index: 6, term: 1 }), withCode('wal/snapshot-not-found'));
  await assert.rejects(Wal.open(deps, options, { index: 5, term: 2 }), withCode('wal/snapshot-mismatch'));
  const { wal: lenient } = await Wal.open(deps, options, { index: 6, term: 1 });
  await lenient.close();
  assert.deepEqual(await validSnapshotEntries(deps, directory), [
    { index: 0, term: 0 },
    { index: 5, term: 1, confState },
  ]);
  assert.deepEqual(await verifyWal(deps, directory, zeroSnapshot), { term: 1, vote: 1n, commit: 9 });
});

for (const how of ['an entry at the index of the snapshot', 'an entry before it', 'a snapshot from the leader']) {
  test(`entries after a snapshot do not return when they were replaced by ${how}`, async () => {
    const { deps, wal } = await newWal();
    const snapshot = { index: 5, term: how === 'an entry before it' ? 2 : 4 };
    wal.append({ term: 3, vote: 1n, commit: 3 }, [...range(1, 4), ...range(4, 9, 3)]);
    if (how !== 'a snapshot from the leader')
      wal.append(undefined, range(snapshot.term === 2 ? 4 : 5, 6, snapshot.term));
    await wal.saveSnapshot(snapshot);
    wal.append({ term: 4, vote: 2n, commit: 5 }, []);
    await wal.close();
    const restarted = await Wal.open(deps, options, snapshot);
    assert.deepEqual([restarted.content.entries, restarted.wal.lastIndex], [[], 5]);
    restarted.wal.append(undefined, [entry(6, 4)]);
    await restarted.wal.close();
    assert.deepEqual(plain((await readWal(deps, directory, snapshot)).entries), plain([entry(6, 4)]));
  });
}

test('the next sync makes the commit index durable that covers a received snapshot, but no other commit index', async () => {
  const { deps, wal } = await newWal();
  wal.append({ term: 2, vote: 1n, commit: 3 }, range(1, 6));
  await wal.sync();
  await wal.saveSnapshot({ index: 50, term: 2 });
  wal.append({ term: 2, vote: 1n, commit: 49 }, []);
  assert.equal(wal.mustSync, false);
  wal.append({ term: 2, vote: 1n, commit: 50 }, []);
  assert.equal(wal.mustSync, true);
  await wal.sync();
  wal.append({ term: 2, vote: 1n, commit: 51 }, []);
  assert.equal(wal.mustSync, false);
  // A killed process leaves the log like this: unsynced records are still in its memory.
  assert.deepEqual((await validSnapshotEntries(deps, directory)).at(-1)?.index, 50);
  await wal.close();
});

test('release() and purge() keep the segment with the index and all later ones', async () => {
  const { disk, deps, wal } = await newWal();
  for (let i = 1; i < 200; i += 5) {
    wal.append({ term: 1, vote: 1n, commit: i }, range(i, i + 5, 1, 500));
    await wal.sync();
  }
  const names = wal.segments.map(({ name }) => name);
  assert.deepEqual(await wal.purge(2), []);
  const kept = wal.segments[4] as { index: number };
  await wal.release(kept.index + 1);
  assert.equal((await wal.purge(names.length - 2)).length, 2);
  assert.deepEqual(await wal.purge(1), names.slice(2, 4));
  assert.deepEqual(await wal.purge(0), []);
  assert.equal(wal.segments[0]?.name, names[4]);
  await wal.release(10_000);
  assert.deepEqual(await wal.purge(1), names.slice(4, -1));
  await wal.close();
  assert.deepEqual(await disk.list(directory), names.slice(-1));
  await assert.rejects(readWal(deps, directory, zeroSnapshot), withCode('wal/not-found'));
});

test('the snapshots are found between records that span several slices of the reader', async () => {
  const { deps, wal } = await newWal({ segmentBytes: 2_000_000 });
  const snapshots = [];
  for (let index = 1; index <= 20; index++) {
    wal.append({ term: 1, vote: 1n, commit: index }, [entry(index, 1, index % 5 === 0 ? 700_000 : 100_000)]);
    const snapshot = { index, term: 1 };
    await wal.saveSnapshot(snapshot);
    snapshots.push(snapshot);
  }
  await wal.close();
  assert.deepEqual(await validSnapshotEntries(deps, directory), [{ index: 0, term: 0 }, ...snapshots]);
});

test('purge() stops at a segment that cannot be removed, so that the log has no gap', async () => {
  const { disk, deps, wal } = await newWal();
  for (let i = 1; i < 60; i++) wal.append({ term: 1, vote: 1n, commit: i }, [entry(i, 1, 1000)]);
  await wal.sync();
  await wal.release(59);
  const names = await disk.list(directory);
  disk.onOperation = (operation, path) =>
    operation === 'remove' && path.endsWith(names[1] as string) ? 'fail' : undefined;
  assert.deepEqual(await wal.purge(1), names.slice(0, 1));
  await validSnapshotEntries(deps, directory);
  disk.onOperation = undefined;
  assert.ok((await wal.purge(1)).length > 1);
  await wal.close();
});

test('purge() keeps a segment that another process has locked, and all later ones', async () => {
  const { disk, wal } = await newWal();
  wal.append(undefined, range(1, 20, 1, 1000));
  for (let i = 20; i < 60; i++) wal.append(undefined, [entry(i, 1, 1000)]);
  await wal.sync();
  await wal.release(59);
  const reader = await disk.open(`${directory}/${(await disk.list(directory))[1]}`);
  assert.equal(await reader.tryLock('shared'), true);
  assert.equal((await wal.purge(1)).length, 1);
  await reader.close();
  assert.ok((await wal.purge(1)).length > 1);
  await wal.close();
});

test('after a failed write or sync every call fails with the same error', async () => {
  for (const kind of ['write', 'datasync'] as const) {
    const { disk, wal } = await newWal();
    disk.onOperation = (operation) => (operation === kind ? 'fail' : undefined);
    wal.append(undefined, [entry(1)]);
    const failed = wal.sync();
    wal.append(undefined, [entry(2)]);
    const queued = wal.sync();
    const errors = await Promise.allSettled([failed, queued]);
    disk.onOperation = undefined;
    const later = await Promise.allSettled([wal.sync(), wal.saveSnapshot(zeroSnapshot), wal.release(1), wal.purge(1)]);
    const reasons = new Set(
      [...errors, ...later].map((result) => (result.status === 'rejected' ? result.reason : undefined)),
    );
    assert.equal(reasons.size, 1, kind);
    const [reason] = reasons;
    assert.ok(hasCode(reason, 'wal/failed'), kind);
    assert.throws(
      () => wal.append(undefined, [entry(3)]),
      (error) => error === reason,
    );
    await wal.close();
    assert.throws(() => wal.append(undefined, [entry(3)]), withCode('wal/closed'));
  }
});

test('whenDurable syncs the records, and resolves after close only if all records were written', async () => {
  for (const fault of [undefined, 'fail'] as const) {
    const { disk, wal } = await newWal();
    const syncs = disk.operations('datasync');
    wal.append(undefined, [entry(1)]);
    await wal.whenDurable();
    assert.equal(disk.operations('datasync'), syncs + 1);
    wal.append(undefined, [entry(2)]);
    disk.onOperation = (operation) => (operation === 'datasync' ? fault : undefined);
    await wal.close().catch(() => {});
    if (fault === undefined) await wal.whenDurable();
    else await assert.rejects(wal.whenDurable(), withCode('wal/closed'));
  }
});

test('an entry that is too large for a protobuf message is rejected with its whole batch', async () => {
  const { deps, wal } = await newWal();
  const huge = { ...entry(2), data: { length: 2 ** 31 } as Uint8Array };
  assert.throws(() => wal.append({ term: 9, vote: 0n, commit: 0 }, [entry(1), huge]), withCode('wal/record-too-large'));
  wal.append(undefined, [entry(1)]);
  await wal.sync();
  await wal.close();
  const { entries, hardState } = await readWal(deps, directory, zeroSnapshot);
  assert.deepEqual([entries.length, hardState.term], [1, 0]);
  assert.throws(() => wal.append(undefined, [entry(5)]));
});

test('entries larger than a segment are read again, together with their neighbours', async () => {
  const { deps, wal } = await newWal();
  const sizes = [20, 10 * 1024 * 1024, 20, 24 * 1024 * 1024, 20];
  const entries = sizes.map((size, i) => entry(i + 1, 1, size));
  wal.append(undefined, entries.slice(0, 3));
  await wal.sync();
  wal.append(undefined, entries.slice(3));
  await wal.close();
  const { content, wal: reopened } = await Wal.open(deps, options);
  assert.deepEqual(
    content.entries.map(({ data }) => data.length),
    sizes,
  );
  for (const [i, { data }] of content.entries.entries()) assert.ok(equalBytes(data, (entries[i] as Entry).data));
  reopened.append(undefined, [entry(6)]);
  await reopened.close();
  assert.equal((await readWal(deps, directory, zeroSnapshot)).entries.length, 6);
});

test('opening a log clears bytes after the end, cuts off a torn record and rejects other damage', async () => {
  const { disk, deps } = await newDisk();
  const write = async (): Promise<number> => {
    await disk.removeAll(directory);
    const wal = await Wal.create(deps, { ...options, segmentBytes: 64 * 1024 }, metadata);
    wal.append({ term: 1, vote: 1n, commit: 1 }, range(1, 11, 1, 1500));
    await wal.sync();
    await wal.close();
    const bytes = await disk.readFile(first);
    let end = bytes.length;
    while (bytes[end - 1] === 0) end--;
    return end;
  };
  const open = async (): Promise<number> => {
    const { wal, content } = await Wal.open(deps, { ...options, segmentBytes: 64 * 1024 });
    wal.append(undefined, [entry(wal.lastIndex + 1)]);
    await wal.sync();
    await wal.close();
    const { entries } = await readWal(deps, directory, zeroSnapshot);
    assert.equal(entries.length, content.entries.length + 1);
    return content.entries.length;
  };

  let end = await write();
  const aligned = Math.ceil((end + 512) / 512) * 512;
  await overwrite(disk, first, aligned, utf8ToBytes('garbage'));
  assert.equal(await open(), 10);
  assert.equal((await disk.readFile(first))[aligned], 0);

  // The second sector of the last record was never written to the disk.
  end = await write();
  const sector = Math.floor((end - 700) / 512) * 512;
  await overwrite(disk, first, sector, new Uint8Array(512));
  assert.equal(await open(), 9);
  assert.ok((await disk.list(directory)).includes('0000000000000000-0000000000000000.wal.broken'));

  // The length of the last record exceeds the end of the file.
  end = await write();
  await truncate(disk, first, end - 100);
  assert.equal(await open(), 9);
  await write();
  await overwrite(disk, first, 3000, Uint8Array.of(0xff));
  await assert.rejects(Wal.open(deps, options), (error) => {
    assert.match((error as Error).message, /^walpb: crc mismatch: expected: [0-9a-f]+ computed: [0-9a-f]+: in file/);
    return hasCode(error, 'wal/crc-mismatch');
  });
  await assert.rejects(validSnapshotEntries(deps, directory), withCode('wal/crc-mismatch'));
  assert.equal(await repairWal(deps, directory), false);
});

test('an open log contains only zeros after its last record', async () => {
  for (const preallocation of ['zeros', 'sparse'] as const) {
    const { disk, deps, wal } = await newWal({ preallocation });
    wal.append({ term: 1, vote: 1n, commit: 1 }, range(1, 4));
    await wal.close();
    const bytes = await disk.readFile(first);
    const end = bytes.findLastIndex((byte) => byte !== 0) + 1;
    // A torn write may store later sectors without the first one. Here they are in the page of the last record, which
    // is not filled with zeros later.
    const garbageAt = Math.ceil((end + 8) / 8) * 8 + 8;
    assert.ok(garbageAt + 64 < 4096);
    await overwrite(disk, first, garbageAt, new Uint8Array(64).fill(0xaa));
    const { wal: opened } = await Wal.open(deps, { ...options, preallocation });
    assert.deepEqual([...(await disk.readFile(first)).subarray(end)].filter(Boolean), [], preallocation);
    await opened.close();
  }
});

test('opening a log makes durable what a killed process wrote without a sync', async () => {
  const { disk, deps, wal } = await newWal();
  wal.append({ term: 1, vote: 1n, commit: 1 }, range(1, 4));
  await wal.close();
  const bytes = await disk.readFile(first);
  await overwrite(disk, first, 0, new Uint8Array(bytes.length));
  const file = await disk.open(first, { write: true });
  await file.write([bytes], 0);
  disk.crash(new SeededRandom(1), 'process');
  await Wal.open(deps, options);
  disk.stop();
  disk.crash(new SeededRandom(1), 'synced');
  const { wal: opened, content } = await Wal.open(deps, options);
  assert.deepEqual(plain(content.entries), plain(range(1, 4)));
  await opened.close();
});

test('a truncated last segment counts as torn, and a truncated earlier one as damaged', async () => {
  const { disk, deps } = await newDisk();
  const make = async (): Promise<string[]> => {
    await disk.removeAll(directory);
    const wal = await Wal.create(deps, options, metadata);
    for (let i = 1; i < 50; i += 5) {
      wal.append(undefined, range(i, i + 5, 1, 500));
      await wal.sync();
    }
    await wal.close();
    return disk.list(directory);
  };
  const names = await make();
  await truncate(disk, `${directory}/${names.at(-1)}`, 3000);
  const { wal, content } = await Wal.open(deps, options);
  assert.ok(content.entries.length > 40 && content.entries.length < 50);
  await wal.close();
  await make();
  await truncate(disk, `${directory}/${names[1]}`, 3000);
  await assert.rejects(Wal.open(deps, options), withCode('wal/unexpected-eof'));
  await make();
  await disk.remove(`${directory}/${names[1]}`);
  await assert.rejects(Wal.open(deps, options), withCode('wal/not-found'));
});

test('a gap between entries is rejected when they are appended and when they are read', async () => {
  const { deps, wal } = await newWal();
  wal.append(undefined, range(1, 4));
  assert.throws(() => wal.append(undefined, [entry(5)]), /gap/);
  assert.throws(() => wal.append(undefined, [entry(4), entry(6)]), /not consecutive/);
  await wal.saveSnapshot({ index: 9, term: 1 });
  wal.append(undefined, [entry(10)]);
  await wal.sync();
  await wal.close();
  await assert.rejects(readWal(deps, directory, zeroSnapshot), withCode('wal/slice-out-of-range'));
  assert.equal((await readWal(deps, directory, { index: 9, term: 1 })).entries.length, 1);
});

test('after random appends and restarts the log contains the same entries as a plain list', async () => {
  const rounds = Number(process.env.QUORATE_ROUNDS ?? 6);
  for (let seed = 0; seed < rounds; seed++) {
    const random = new SeededRandom(seed);
    const draw = (bound: number): number => random.nextUint32() % bound;
    const { deps } = await newDisk();
    const preallocation = draw(2) === 0 ? 'zeros' : 'sparse';
    const segmentBytes = 4096 + draw(20_000);
    const own: WalOptions = { directory, segmentBytes, preallocation, sharesEntryData: draw(2) === 0 };
    let wal = await Wal.create(deps, own, metadata);
    let log: Entry[] = [];
    let state: HardState = { term: 0, vote: 0n, commit: 0 };
    for (let step = 0; step < 60; step++) {
      const from = Math.max(1, log.length + 1 - (draw(4) === 0 ? draw(5) : 0));
      const added = range(from, from + draw(6), 1 + step, draw(10) === 0 ? draw(300_000) : draw(400));
      if (added.length > 0) log = [...log.slice(0, from - 1), ...added];
      if (draw(2) === 0) state = { term: 1 + step, vote: BigInt(draw(9)), commit: draw(log.length + 1) };
      wal.append(state, added);
      const syncing = draw(2) === 0 ? wal.sync() : undefined;
      if (draw(2) === 0) await syncing;
      if (draw(12) === 0) {
        await wal.close();
        const opened = await Wal.open(deps, own);
        wal = opened.wal;
        assert.deepEqual(plain(opened.content.entries), plain(log), `seed ${seed} step ${step}`);
        assert.deepEqual(opened.content.hardState, state, `seed ${seed} step ${step}`);
      }
    }
    await wal.close();
    assert.deepEqual(plain((await readWal(deps, directory, zeroSnapshot)).entries), plain(log), `seed ${seed}`);
  }
});

test('a log asks for more blocks at half of them, but one with long writes asks only if that is urgent', async () => {
  for (const [name, size, isUrgent, expected] of [
    ['short writes', 1000, false, 1],
    ['long writes', 20_000, false, 0],
    ['long writes and an urgent allocation', 20_000, true, 1],
  ] as const) {
    const { wal } = await newWal({ segmentBytes: 1_000_000 });
    let calls = 0;
    wal.allocate({ bytes: 40 * size, isUrgent, onLow: () => calls++ });
    for (const one of range(1, 40, 1, size)) {
      wal.append(undefined, [one]);
      await wal.sync();
      if (one.index === 17) assert.equal(calls, 0, name);
    }
    assert.equal(calls, expected, name);
    await wal.close();
  }
});
