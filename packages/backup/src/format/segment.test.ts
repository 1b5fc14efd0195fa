import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DecodeError, mvccpb } from '@quorate/api';
import { concatBytes, crc32c, latin1FromBytes, latin1ToBytes } from '@quorate/base';
import { sha256 } from '@quorate/base/node';
import { BackupSetup } from '../testing/backup-setup.ts';
import { hash, jobs, segment, snapshot, timelineId } from '../testing/named-files.ts';
import {
  baseNameOf,
  isBackupName,
  isSameProcess,
  manifestName,
  parseRestore,
  parseSegment,
  type SegmentFile,
  timelineName,
} from './names.ts';
import { RecordWriter, readRecords } from './records.ts';
import { encodeSegment, joinBlocks, loadSegment, splitBlocks } from './segment.ts';
import { databaseOf } from './snapshot-digest.ts';

test('records come back in their order, also across blocks and writers', async () => {
  const newWriter = () => new RecordWriter(async (block) => block.slice());
  const [writer, other] = [newWriter(), newWriter()];
  const pairOf = (bytes: number) => mvccpb.KeyValue.create({ key: Uint8Array.of(1), value: new Uint8Array(bytes) });
  const [small, half, large] = [pairOf(1), pairOf(140_000), pairOf(300_000)];
  const [probe, lease] = [
    { revision: 3, byMs: 2 ** 40, untilMs: 5 },
    { id: -7n, ttlSeconds: 9, revision: 3 },
  ];
  writer.time(8);
  assert.equal(writer.change(small, true), crc32c(0, mvccpb.KeyValue.encode(small)));
  assert.equal(writer.compressed(), undefined);
  for (const pair of [half, half, large]) other.change(pair, false);
  writer.append(other);
  writer.probe(probe);
  writer.lease(lease);
  const blocks = [...splitBlocks(joinBlocks(await writer.finish()))];
  const found: unknown[] = [];
  const add = (record: unknown) => found.push(record);
  const change = (record: Uint8Array, isDelete: boolean) =>
    add([mvccpb.KeyValue.decode(record).value.length, isDelete]);
  for (const block of blocks) readRecords(block, { change, time: add, probe: add, lease: add });
  assert.deepEqual(found, [8, [1, true], [140_000, false], [140_000, false], [300_000, false], probe, lease]);
  const bytes = [small, half, half, large].reduce((sum, pair) => sum + mvccpb.KeyValue.byteLength(pair), 0);
  assert.deepEqual([blocks.length, writer.changeBytes], [5, bytes]);
  assert.throws(() => readRecords(Uint8Array.of(6, 1, 1, 1), {}), DecodeError);
});

test('a segment is read only with its checksum, a known version and its own name', async (t) => {
  const setup = new BackupSetup(t);
  const file = parseSegment(segment(1, 2)) as SegmentFile;
  const header = { name: file.name, keys: '', sumBefore: 1, end: { revision: 2, sum: 3, raftTerm: 4 } };
  const load = (bytes: Uint8Array) => {
    setup.files.set(file.name, bytes);
    return loadSegment(setup.openStore(), file);
  };
  const withChecksum = (text: string) => {
    const sum = Buffer.alloc(4);
    sum.writeUInt32BE(crc32c(0, latin1ToBytes(text)) >>> 0);
    return concatBytes([latin1ToBytes(text), sum]);
  };
  const bytes = encodeSegment(header, Uint8Array.of(1, 2));
  const loaded = await load(bytes);
  assert.deepEqual([loaded.header, [...loaded.content]], [header, [1, 2]]);
  for (const wrong of [bytes.with(-5, 9), Uint8Array.of(0)]) await assert.rejects(load(wrong), /checksum is wrong/);
  await assert.rejects(load(withChecksum('')), /it is no segment/);
  const tooLong = encodeSegment({ ...header, keys: 'k'.repeat(4096) }, bytes);
  for (const wrong of [tooLong, withChecksum(`x${latin1FromBytes(bytes)}`)])
    await assert.rejects(load(wrong), /no segment/);
  await assert.rejects(load(withChecksum('quorate-changes 0\n{}\n')), { code: 'backup/version' });
  await assert.rejects(load(withChecksum('quorate-changes 2\n{}\n')), { code: 'backup/version' });
  await assert.rejects(load(encodeSegment({ ...header, name: 'other' }, bytes)), /content of another segment/);
});

test('a snapshot yields its database in large pieces, and its digest only if that is right', async () => {
  const database = Buffer.alloc(1200 * 1024, 'abcdefg');
  const digestOf = (bytes: Uint8Array) => {
    const digest = sha256();
    digest.update(bytes);
    return digest.finish();
  };
  const read = async (...parts: Uint8Array[]) => {
    const all = concatBytes(parts);
    async function* chunks() {
      for (let start = 0; start < all.length; start += 32_768) yield all.subarray(start, start + 32_768);
    }
    const [pieces, reader] = [[] as Uint8Array[], databaseOf({ sha256 }, chunks())];
    let next = await reader.next();
    for (; !next.done; next = await reader.next()) pieces.push(next.value);
    return [pieces.length, database.equals(concatBytes(pieces)), next.value !== undefined];
  };
  assert.deepEqual(await read(database, digestOf(database)), [3, true, true]);
  assert.deepEqual(await read(database, new Uint8Array(32)), [3, true, false]);
  assert.equal((await read(Uint8Array.of(1), digestOf(Uint8Array.of(1))))[2], false);
});

test('only the names that a job or a restore chooses are those of a backup', () => {
  const restore = { revision: 5, bump: 7, restore: jobs.first, member: jobs.second };
  const restoreName = `restores/5-7-${jobs.first}-${jobs.second}.json`;
  const names = [snapshot(1).name, segment(1, 2).name, hash(2).name, manifestName(timelineId, 1, jobs.first)];
  for (const name of [...names, restoreName]) assert.ok(isBackupName(name) && !isBackupName(`${name}.x`), name);
  for (const name of names)
    assert.ok(!isBackupName(`x${name}`) && !isBackupName(name.replace(timelineId, `${timelineId}/x`)), name);
  assert.deepEqual(parseRestore({ name: restoreName, bytes: 1 }), restore);
  assert.equal(parseRestore({ name: 'restores/notes', bytes: 1 }), undefined);
  assert.equal(timelineName(Date.UTC(2026, 11, 26, 4, 51, 27, 600), 'ab', 15), '20261226T045127Z-ab-0000000f');
  assert.equal(baseNameOf({ name: 'a/b/c' }), 'c');
  assert.ok(isSameProcess('ffffffff', '00000001') && isSameProcess('00000000', '000fffff'));
  assert.ok(!isSameProcess('00000001', '00000000') && !isSameProcess('00000000', '00100000'));
});
