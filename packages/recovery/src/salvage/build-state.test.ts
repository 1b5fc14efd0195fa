import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { BucketId } from '@quorate/storage';
import type { Rewind } from './find-rewind.ts';
import { type Damage, putOf, revisions, Story, txnOf } from './testing/story.ts';

const wrongRoute = { code: 'salvage/wrong-route' };
const from = (index: number, more: Partial<Rewind> = {}) => ({
  rewind: { index, revision: index + 1, isFirstWrite: false, revokedLeases: [], ...more },
});

/** Entry n puts the key `kn` at revision n + 1. */
async function withPuts(count: number): Promise<Story> {
  const story = await Story.begin();
  for (let i = 1; i <= count; i++) story.put(`k${i}`, 'value');
  return story;
}

test('a rewind repeats the puts with a lease that the checkpoint no longer has', async () => {
  const story = await Story.begin();
  story.grant(1n);
  story.put('first', 'value');
  story.put('leased', 'value', 1n);
  story.revoke(1n);
  story.put('last', 'value');
  const { values } = await story.salvage({ lost: [revisions(3)] }, from(2, { revision: 2, revokedLeases: [1n] }));
  assert.deepEqual(values, story.values);
});

test('a rewind repeats only the writes of keys and leases', async () => {
  const story = await withPuts(1);
  story.setNoSpace(true);
  story.setNoSpace(false);
  story.put('last', 'value');
  const { sources } = story.files({});
  const visitAll = sources.logs[0]?.visitAll ?? assert.fail();
  // Without the end of the alarm, a repeated beginning would refuse the put.
  Object.assign(sources.logs[0] ?? {}, {
    visitAll: ((deps, visit) =>
      visitAll(deps, (entry) =>
        visit(entry.index === 3 ? { ...entry, data: new Uint8Array(0) } : entry),
      )) as typeof visitAll,
  });
  assert.deepEqual((await story.salvage({}, from(1), sources)).values, story.values);
});

test('a rewind must arrive at the revision of a checkpoint with checksums', async () => {
  const story = await withPuts(4);
  const lost = [revisions(3, 5)];
  await story.salvage({ lost }, from(1, { isFirstWrite: true }));
  for (const index of [0, 2])
    await assert.rejects(story.salvage({ lost }, from(index, { revision: 2, isFirstWrite: true })), wrongRoute);
});

test('without checksums, a rewind may pass the revision of the checkpoint, but must reach it', async () => {
  const story = await withPuts(4);
  const damage = { lost: [revisions(3, 5)], lacksChecksums: true };
  await story.salvage(damage, from(0, { revision: 2, isFirstWrite: true }));
  await assert.rejects(story.salvage(damage, from(2, { revision: 2, isFirstWrite: true })), wrongRoute);
});

test('a rewind needs an equal record, unless it skips no write', async () => {
  const story = await withPuts(3);
  await story.salvage({ lost: [revisions(3)] }, from(1));
  await assert.rejects(story.salvage({ lost: [revisions(3, 4)] }, from(1)), wrongRoute);
  await story.salvage({ lost: [revisions(3, 4)] }, from(1, { isFirstWrite: true }));
});

test('a rewind needs five equal records for one different record', async () => {
  const damage = { changed: [3], lacksChecksums: true };
  await assert.rejects((await withPuts(6)).salvage(damage, from(1)), wrongRoute);
  assert.equal((await (await withPuts(7)).salvage(damage, from(1))).values.k2, 'value');
});

test('a rewind fails on a state with doubts', async () => {
  const story = await withPuts(4);
  await assert.rejects(story.salvage({ lost: [revisions(2)] }, from(2, { isFirstWrite: true })), wrongRoute);
});

/** Returns a story with a checkpoint after the first of its puts. */
async function withLaterPuts(count: number): Promise<Story> {
  const story = await withPuts(1);
  story.commit();
  for (let i = 0; i < count; i++) story.put(`later${i}`, 'value');
  return story;
}

test('a replay from a checkpoint fails if several later records differ, and most of them', async () => {
  const damage = (...changed: number[]): Damage => ({ changed, hasLaterLeaves: true, lacksChecksums: true });
  await (await withLaterPuts(1)).salvage(damage(3));
  await (await withLaterPuts(4)).salvage(damage(3, 4));
  await assert.rejects((await withLaterPuts(3)).salvage(damage(3, 4)), wrongRoute);
});

test('a replay that skips a request gives way to a newer checkpoint without checksums', async () => {
  const story = await withLaterPuts(1);
  await story.salvage({ isSuspect: true }, { hasNewer: true });
  story.swap('created', 'value');
  await assert.rejects(story.salvage({ isSuspect: true }, { hasNewer: true }), wrongRoute);
});

test('a replay fails if one record with a checksum differs', async () => {
  await assert.rejects((await withLaterPuts(9)).salvage({ changed: [3], hasLaterLeaves: true }), wrongRoute);
});

test('a replay on a state with doubts may give other versions than the later records have', async () => {
  const story = await withPuts(2);
  story.purgeLog();
  story.commit();
  story.put('k1', 'later');
  assert.equal((await story.salvage({ lost: [revisions(2)], hasLaterLeaves: true })).values.k1, 'later');
});

test('a log from the first entry does not replace a database that has more revisions and no equal record', async () => {
  const [log, database] = [await withPuts(1), await withPuts(3)];
  const routeWith = (damage: Damage) => ({
    checkpoint: undefined,
    index: 0,
    history: database.files(damage).route.history,
  });
  await assert.rejects(log.salvage({}, routeWith({ lost: [revisions(2)] })), wrongRoute);
  // An equal record confirms the log, and a later checkpoint explains the later revisions.
  await log.salvage({}, routeWith({}));
  await log.salvage({}, routeWith({ lost: [revisions(2)] }), { checkpoints: database.files({}).sources.checkpoints });
  const older = log.files({}).sources.checkpoints.map((one) => ({ ...one, isNewest: false }));
  await log.salvage({}, routeWith({ lost: [revisions(2)] }), { checkpoints: older });
  await database.salvage({}, routeWith({ lost: [revisions(2, 4)] }));
});

test('the records after the end of the log are appended, and so are their deletions', async () => {
  const story = await withLaterPuts(2);
  story.delete('later0');
  assert.deepEqual((await story.salvage({ hasLaterLeaves: true, lastIndex: 2 })).values, story.values);
});

test('no records are appended to a replay that may have other revisions', async () => {
  const story = await withPuts(2);
  story.purgeLog();
  story.commit();
  story.swap('k1', 'skipped');
  story.put('k2', 'replayed');
  story.put('k3', 'not in the log');
  const { state } = await story.salvage({ lost: [revisions(2)], hasLaterLeaves: true, lastIndex: 4 });
  assert.equal(state.revision, state.replayedRevision);
});

test('tombstones whose puts are lost do no harm', async () => {
  const story = await withPuts(2);
  story.delete('k1');
  story.put('k1', 'again');
  story.delete('k1');
  story.purgeLog();
  const { values, counts } = await story.salvage({ lost: [revisions(2), revisions(5)] });
  assert.deepEqual([values, counts.live], [{ k2: 'value' }, 1]);
});

test('a replay begins at the revision of the checkpoint, although its last record is lost', async () => {
  const story = await withPuts(2);
  story.purgeLog();
  story.commit();
  const revision = story.put('later', 'value');
  assert.equal((await story.salvage({ lost: [revisions(3)] })).keys.get('later')?.modRevision, revision);
});

test('records from before the compaction of the checkpoint are compacted again', async () => {
  const story = await withPuts(1);
  story.put('k1', 'again');
  const { history } = story.files({}).route;
  await story.compact();
  assert.equal((await story.salvage({}, { history })).counts.live, 1);
});

test('a rewind finds the revision of a checkpoint whose last leaf is lost', async () => {
  const story = await withPuts(4);
  assert.deepEqual((await story.salvage({ lost: [revisions(4, Infinity)] }, from(1))).keys, story.keys);
});

test('a record is unchecked if another copy differs, unless it has a checksum', async () => {
  const story = await withPuts(2);
  assert.deepEqual((await story.salvage({ lacksChecksums: true }, {}, { conflicts: [2] })).doubts, { k1: 'unchecked' });
  assert.deepEqual((await story.salvage({}, {}, { conflicts: [2] })).doubts, {});
});

test('a record is unchecked if its file has damage that nothing locates', async () => {
  assert.deepEqual((await (await withPuts(1)).salvage({ isSuspect: true })).doubts, { k1: 'unchecked' });
});

test('an unknown number of revisions is lost with the last leaf', async () => {
  const story = await withPuts(2);
  story.purgeLog();
  const { lost, doubts } = await story.salvage({ lost: [revisions(3, Infinity)] });
  assert.deepEqual([lost, doubts], [[revisions(3, Infinity)], { k1: 'outdated' }]);
});

test('a read before the compaction of the checkpoint still makes its transaction fail', async () => {
  const story = await withPuts(3);
  await story.compact();
  story.commit();
  const requestRange = etcdserverpb.RangeRequest.create({ key: Uint8Array.of(1), revision: 2 });
  story.apply({ txn: txnOf([], [{ requestRange }, { requestPut: putOf('refused', 'value') }]) });
  const { values, doubts } = await story.salvage({});
  // An old etcd skips the read, and writes the key.
  assert.deepEqual([values, doubts], [story.values, { refused: 'lost-write' }]);
});

test('without a checkpoint, the users count as lost', async () => {
  const { state } = await (await withPuts(1)).salvage({}, { checkpoint: undefined, index: undefined });
  assert.ok(state.doubts.damagedBuckets.has(BucketId.authUsers));
});
