import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { outlineLog, visitLogEnd } from './log-outline.ts';
import { encodeWalMetadata } from './raft-codec.ts';
import { rewriteWal } from './rewrite-wal.ts';
import { newDisk } from './testing/new-disk.ts';
import type { Entry } from './types.ts';
import { Wal } from './wal.ts';

const directory = '/member/wal';
const metadata = { nodeId: 1n, clusterId: 2n };
const options = { directory, segmentBytes: 16_384, preallocation: 'sparse', marksSyncs: true } as const;
const entry = (index: number, term = 2): Entry => ({
  index,
  term,
  type: 0,
  data: utf8ToBytes(`<${index}/${term}>`.padEnd(300, 'x')),
});
const range = (first: number, last: number) => Array.from({ length: last - first + 1 }, (_, i) => first + i);

/** Writes a log, with one sync for each list of entries. */
async function writeLog(writes: readonly (readonly Entry[])[], marksSyncs = true) {
  const { disk, deps } = await newDisk();
  const wal = await Wal.create(deps, { ...options, marksSyncs }, encodeWalMetadata(metadata));
  for (const entries of writes) {
    const { term, index } = entries[0] as Entry;
    wal.append({ term, vote: 1n, commit: index - 1 }, entries);
    await wal.sync();
  }
  const find = async (index: number) => {
    for (const name of await disk.list(directory)) {
      const position = Buffer.from(await disk.readFile(`${directory}/${name}`)).indexOf(`<${index}/`);
      if (position > 0) return { path: `${directory}/${name}`, position };
    }
    return assert.fail(`no entry ${index}`);
  };
  const zeroSector = async (index: number) => {
    const { path, position } = await find(index);
    const file = await disk.open(path, { write: true });
    await file.write([new Uint8Array(512)], position - (position % 512));
    await file.close();
  };
  return { disk, deps, wal, find, zeroSector };
}

const singly = (last: number) => range(1, last).map((index) => [entry(index)]);

test('a hole before a later write is damage, and a hole in the last write is a torn end', async () => {
  const lost = await writeLog(singly(20));
  await lost.wal.close();
  await lost.zeroSector(10);
  await assert.rejects(Wal.open(lost.deps, options), { code: 'wal/corrupt', message: /records are lost/ });
  const torn = await writeLog([...singly(5), range(6, 20).map((index) => entry(index))]);
  await torn.wal.close();
  await torn.zeroSector(10);
  const { end } = await outlineLog(torn.deps, directory, { durableIndex: 5 });
  const { content } = await Wal.open(torn.deps, options);
  assert.deepEqual([end.firstIndex, end.lastIndex, end.errors], [1, content.entries.length, []]);
  assert.ok(end.lastIndex >= 8 && end.lastIndex < 10);
});

test('without sync marks, an entry that is known to be durable shows that a hole is damage', async () => {
  const { deps, wal, zeroSector } = await writeLog(singly(20), false);
  await wal.close();
  await zeroSector(10);
  const unknown = await outlineLog(deps, directory, { durableIndex: 0 });
  assert.deepEqual([unknown.end.lastIndex < 10, unknown.isEndUncertain], [true, true]);
  const { end } = await outlineLog(deps, directory, { durableIndex: 15 });
  assert.deepEqual([end.lastIndex, end.continues(15), end.continues(9)], [20, true, false]);
});

test('no damaged byte in the head of a record changes what the end of the log has', async () => {
  const { disk, deps, wal, find } = await writeLog(singly(6));
  await wal.close();
  const { path, position } = await find(3);
  // The step reaches each byte, and each of the eight bits in turn.
  for (let bit = 8 * (position - 96); bit < 8 * position; bit += 5) {
    disk.rot(path, bit >>> 3, 1 << (bit & 7));
    const { end } = await outlineLog(deps, directory, { durableIndex: 0 });
    const found: Entry[] = [];
    await visitLogEnd(deps, directory, end, { afterIndex: (end.firstIndex ?? 0) - 1 }, (one) => void found.push(one));
    assert.deepEqual([end.continues(3), end.hardState], [true, { term: 2, vote: 1n, commit: 5 }], `bit ${bit}`);
    assert.deepEqual(
      found.map(({ data }) => utf8FromBytes(data)),
      range(end.firstIndex ?? 0, 6).map((index) => utf8FromBytes(entry(index).data)),
    );
    disk.rot(path, bit >>> 3, 1 << (bit & 7));
  }
});

test('the end of a log has no replaced entries, and begins after a snapshot from the leader', async () => {
  const { deps, wal } = await writeLog([range(1, 6).map((index) => entry(index)), [entry(4, 3), entry(5, 3)]]);
  const termsAfter = async (afterIndex: number) => {
    const { end } = await outlineLog(deps, directory, { durableIndex: 0 });
    const terms: number[] = [];
    if (!end.continues(afterIndex)) return undefined;
    await visitLogEnd(deps, directory, end, { afterIndex }, ({ term }) => void terms.push(term));
    return terms;
  };
  assert.deepEqual(await termsAfter(0), [2, 2, 2, 3, 3]);
  await wal.saveSnapshot({ index: 5, term: 4 });
  wal.append({ term: 4, vote: 0n, commit: 5 }, [entry(6, 4)]);
  await wal.close();
  assert.deepEqual([await termsAfter(3), await termsAfter(5)], [undefined, [4]]);
});

test('a rewritten log opens with the entries after its snapshot, and the old segments stay', async () => {
  const { disk, deps, wal, zeroSector } = await writeLog(singly(100));
  await wal.close();
  await zeroSector(60);
  const old = (await disk.list(directory)).filter((name) => name.endsWith('.wal'));
  const snapshot = { index: 80, term: 2 };
  await rewriteWal(deps, directory, {
    outline: await outlineLog(deps, directory, { durableIndex: 80 }),
    metadata,
    snapshot,
    brokenPathOf: (path) => `${path}.7.broken`,
  });
  const { content } = await Wal.open(deps, options, snapshot);
  assert.deepEqual(
    [content.entries.map(({ index }) => index), content.hardState],
    [range(81, 100), { term: 2, vote: 1n, commit: 99 }],
  );
  assert.deepEqual(
    (await disk.list(directory)).filter((name) => name.endsWith('.broken')),
    old.map((name) => `${name}.7.broken`),
  );
});
