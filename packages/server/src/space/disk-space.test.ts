import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mebibyte, Volume, watch } from './testing/watched-volume.ts';

const bytes = [Uint8Array.of(1, 2, 3)];

test('a write on a full disk gets the reserve, and the disk is full until the reserve is back with room to spare', async () => {
  const { volume, space, lines, pass, create } = await watch();
  assert.equal(volume.reserveBytes, mebibyte);
  volume.fill();
  await (await create('db')).write(bytes, 0);
  assert.deepEqual([space.isFull, volume.reserveBytes, lines], [true, 0, ['the disk is full']]);
  volume.otherBytes -= mebibyte / 8 - 1;
  await pass(2);
  assert.deepEqual([space.isFull, volume.reserveBytes], [true, 0]);
  volume.otherBytes -= 1;
  await pass(1);
  assert.deepEqual([space.isFull, volume.reserveBytes], [false, mebibyte]);
});

test('a start finds that the disk is still full', async () => {
  const { volume, space, create } = await watch();
  volume.fill();
  await (await create('db')).write(bytes, 0);
  await space.stop();
  assert.equal((await watch(volume)).space.isFull, true);
});

test('a write waits for a quota of the user, which the free space does not show', async () => {
  const { volume, space, pass, create } = await watch();
  volume.isOverQuota = true;
  const written = (await create('db')).writeAndDatasync(bytes, 0);
  await pass(10);
  assert.equal(space.isFull, true);
  volume.isOverQuota = false;
  await Promise.all([written, pass(2)]);
  assert.deepEqual([space.isFull, [...(await volume.readFile('/data/member/snap/db'))]], [false, [1, 2, 3]]);
});

test('a sync that finds no space is not repeated', async () => {
  const { volume, space, create } = await watch();
  const file = await create('db');
  volume.failing = 'datasync';
  const before = volume.operations('datasync');
  await assert.rejects(file.writeAndDatasync(bytes, 0), { code: 'disk/no-space' });
  assert.deepEqual([volume.operations('datasync') - before, space.isFull], [1, false]);
});

test('a temporary file neither waits nor gets the reserve, until it has become the database', async () => {
  const { volume, space, create } = await watch();
  volume.fill();
  const copy = await create('db.tmp.defragment');
  for (const file of [copy, await create('tmp123')])
    await assert.rejects(file.write(bytes, 0), { code: 'disk/no-space' });
  assert.deepEqual([space.isFull, volume.reserveBytes], [false, mebibyte]);
  await space.disk.rename(copy.path, '/data/member/snap/db');
  await copy.write(bytes, 0);
});

test('after a snapshot has not fitted, the disk is full, and the member downloads none until more is free', async () => {
  const { volume, space, pass, create } = await watch();
  let downloads = 0;
  const save = async () => {
    downloads++;
    await (await create('tmp1')).write(bytes, 0);
  };
  const fails = () => Promise.all([assert.rejects(space.receiveSnapshot(save), { code: 'disk/no-space' }), pass(2)]);
  volume.fill();
  await fails();
  await fails();
  assert.deepEqual([space.isFull, downloads], [true, 1]);
  await pass(30);
  await fails();
  assert.deepEqual([space.isFull, downloads], [true, 2]);
  volume.otherBytes = 0;
  await Promise.all([space.receiveSnapshot(save), pass(2)]);
  assert.deepEqual([space.isFull, downloads], [false, 3]);
});

test('a stop ends the wait', async () => {
  const { volume, space, pass, create } = await watch();
  volume.isOverQuota = true;
  const failed = assert.rejects((await create('db')).write(bytes, 0), { code: 'disk/no-space' });
  await pass(1);
  await space.stop();
  await Promise.all([failed, pass(1)]);
  assert.equal(space.hasGivenUp, true);
});

test('a member with much free space writes its reserve once, after a minute', async () => {
  const { volume, pass } = await watch(Object.assign(new Volume(), { totalBytes: 2048 * mebibyte }));
  await pass(55);
  assert.equal(volume.reserveBytes, undefined);
  await pass(20);
  const writes = volume.operations('write');
  await pass(60);
  assert.deepEqual([volume.reserveBytes, volume.operations('write')], [32 * mebibyte, writes]);
});

test('the log gets some blocks at the start, and more as soon as it has used them, unless they would not fit', async () => {
  const { volume, pass, allocations } = await watch(Object.assign(new Volume(), { totalBytes: 2048 * mebibyte }));
  for (const otherMebibytes of [0, 1500, 2040]) {
    volume.otherBytes = otherMebibytes * mebibyte;
    allocations.at(-1)?.onLow();
    await pass(1);
  }
  const sizes = allocations.map(({ bytes, isUrgent }) => `${bytes / mebibyte} ${isUrgent}`);
  assert.deepEqual(sizes, ['2 true', '16 false', '16 true']);
});

test('a member without syncs keeps no reserve', async () => {
  assert.equal((await watch(new Volume(), true)).volume.reserveBytes, undefined);
});

test('a member warns once before the disk is full', async () => {
  const { volume, lines, pass } = await watch();
  volume.otherBytes = 12 * mebibyte;
  await pass(30);
  assert.deepEqual(lines, ['the disk is nearly full']);
});
