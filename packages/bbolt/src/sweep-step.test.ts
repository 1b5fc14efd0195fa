import assert from 'node:assert/strict';
import { test } from 'node:test';
import { latin1FromBytes, latin1ToBytes } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { Database } from './database.ts';
import { isWorthShrinking } from './shrink.ts';
import { Slice } from './slice.ts';
import { type Sweep, SweepStep } from './sweep-step.ts';
import { branch, bucketAt, diskWith, emptySlot, keysIn, leaf, pageSize, samplePages } from './testing/raw-pages.ts';

const clock = new ManualClock({ turns: 'automatic' });
const root = leaf(2, ['b', bucketAt(3)]);

/** Commits a step, and returns the pages that it has rewritten, with the start of the next step after an arrow. */
async function stepOf(pages: Uint8Array[], sweep: Sweep, pagesMax = 1000, start = '', name = 'b') {
  const database = await Database.open({ disk: await diskWith(pages), clock }, '/db');
  const [keys, transaction] = [keysIn(database), database.beginWrite()];
  const bucket = transaction.bucket(latin1ToBytes(name)) ?? assert.fail();
  const next = await new SweepStep(transaction, bucket, sweep, pagesMax, new Slice(clock)).run(latin1ToBytes(start));
  const ids = transaction.freed.filter((_, i) => i % 2 === 0).join(' ');
  await transaction.commit();
  const { errors, reachablePages } = await database.check();
  assert.deepEqual([errors, keysIn(database)], [[], keys]);
  return { text: next === undefined ? ids : `${ids} > ${latin1FromBytes(next)}`, reachablePages };
}

test('a step moves the pages from an id on, until it has used up its pages', async () => {
  const deep = [
    root,
    branch(3, { a: 4, m: 9 }),
    branch(4, { a: 5, e: 6 }),
    ...[...'aemt'].map((key, i) => leaf(5 + i, key)),
    branch(9, { m: 7, t: 8 }),
  ];
  const cases: [name: string, Uint8Array[], fromId: number, pagesMax: number, start: string, expected: string][] = [
    ['no page from the id on', samplePages(), 9, 9, '', ''],
    ['only the last leaf from the id on', samplePages(), 8, 9, '', '3 8'],
    ['a limit for one leaf', samplePages(), 4, 2, '', '3 4 > m'],
    ['a limit for two leaves', samplePages(), 4, 5, '', '3 4 5 > t'],
    ['a limit that just fits all leaves', samplePages(), 4, 6, '', '3 4 5 8'],
    ['a start in the second leaf', samplePages(), 4, 9, 'n', '3 5 8'],
    ['a root leaf at the id', [root, leaf(3, 'a')], 3, 9, '', '3'],
    ['a root leaf before the id', [root, leaf(3, 'a')], 4, 9, '', ''],
    ['only a branch from the id on', deep, 9, 9, '', '3 9 7'],
    ['a deep tree with a limit for one leaf', deep, 5, 3, '', '3 4 5 > e'],
    ['a deep tree with a limit for two leaves', deep, 5, 4, '', '3 4 5 6 > m'],
  ];
  for (const [name, pages, fromId, pagesMax, start, expected] of cases)
    assert.equal((await stepOf(pages, { kind: 'move', fromId }, pagesMax, start)).text, expected, name);
  assert.equal((await stepOf(samplePages(), { kind: 'move', fromId: 0 }, 9, '', 'i')).text, '');
});

test('a step merges leaves only if the middle one is sparse, and if that saves a fifth of their pages', async () => {
  const cases: [number[], leaves: number][] = [
    [[800, 800, 400, 400, 800], 4],
    [[800, 800, 800, 400, 400, 800], 6],
    [[400, 400, 800, 400, 400], 5],
    [[400, 400, 600, 400, 400], 5],
    [[200, 200, 200, 200, 200, 200, 200, 200], 2],
  ];
  for (const [sizes, leaves] of cases) {
    const keyOf = (i: number) => String.fromCharCode(97 + i);
    const parent = branch(3, Object.fromEntries(sizes.map((_, i) => [keyOf(i), 4 + i])));
    const pages = [root, parent, ...sizes.map((size, i) => leaf(4 + i, [keyOf(i), 'v'.repeat(size - 17)]))];
    const { text, reachablePages } = await stepOf(pages, { kind: 'merge' });
    assert.deepEqual([reachablePages - 2, text === ''], [leaves, leaves === sizes.length], sizes.join());
  }
});

test('a file is worth shrinking above 1.5 times its content and the slack', () => {
  assert.deepEqual(
    [160, 161].map((size) => isWorthShrinking(size, 100, 10)),
    [false, true],
  );
  assert.deepEqual(
    [0, 1].map((extra) => isWorthShrinking(2 ** 24 + extra, 0)),
    [false, true],
  );
});

test('a pass cuts free pages off above half of the slack, and both meta pages fit the shorter file', async () => {
  for (const [slackSlots, fileSlots] of [
    [202, 110],
    [200, 9],
  ] as const) {
    const disk = await diskWith([...samplePages(), ...Array.from({ length: 100 }, emptySlot)]);
    const database = await Database.open({ disk, clock }, '/db');
    for await (const _ of database.shrink(slackSlots * pageSize)) database.beginWrite().rollback();
    await database.close();
    assert.equal((await disk.readFile('/db')).length, fileSlots * pageSize);
    disk.damage('/db', (database.stats().txid % 2) * pageSize, emptySlot());
    assert.equal(keysIn(await Database.open({ disk, clock }, '/db')), 'a b m n o t u');
  }
});
