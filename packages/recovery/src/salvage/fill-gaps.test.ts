import assert from 'node:assert/strict';
import { test } from 'node:test';
import { latin1ToBytes } from '@quorate/base';
import { checkRandomStory } from './testing/random-story.ts';
import { compareOf, type Damage, putOf, revisions, Story, txnOf } from './testing/story.ts';

/** Begins a story whose log lacks the puts of the keys `old0` to `old2`, at the revisions 2 to 4. */
async function purged(): Promise<Story> {
  const story = await Story.begin();
  for (let i = 0; i < 3; i++) story.put(`old${i}`, 'old');
  story.purgeLog();
  return story;
}

async function expectAll(story: Story, damage: Damage): Promise<void> {
  const { values, doubts, lost } = await story.salvage(damage);
  assert.deepEqual({ values, doubts, lost }, { values: story.values, doubts: {}, lost: [] });
}

for (const lost of [revisions(5, 7), revisions(9, 11), revisions(12, Infinity)]) {
  test(`the log gives back the compacted puts from revision ${lost.first} on, with all their fields`, async () => {
    const story = await purged();
    for (let i = 0; i < 10; i++) story.put(`new${i}`, `value ${i}`);
    await story.compact();
    await expectAll(story, { lost: [lost] });
    assert.deepEqual((await story.salvage({ lost: [lost] })).keys, story.keys);
  });
}

for (const hasAuth of [false, true]) {
  test(`the log gives back the transactions of Kubernetes, ${hasAuth ? 'before a change of users' : 'without users'}`, async () => {
    const story = await Story.begin();
    if (hasAuth) story.enableAuth();
    story.swap('node', 'old');
    story.purgeLog();
    for (const key of ['node', 'node', 'a']) story.swap(key, `${story.revision}`);
    const first = story.swap('pod', 'created');
    story.swap('pod', 'exists', 0);
    story.swap('pod', 'winner');
    story.swap('pod', 'conflict', first);
    story.swap('gone', 'created');
    const last = story.swap('gone', undefined);
    story.swap('b', 'created');
    story.addUser('ann');
    await story.compact();
    await expectAll(story, { lost: [revisions(first, last)] });
  });
}

test('a key stays away if a deletion of a range or a revocation has followed its lost put', async () => {
  const story = await purged();
  story.grant(1n);
  story.grant(2n);
  for (const key of ['first', 'dir/a']) story.put(key, 'value');
  story.put('expired', 'value', 1n);
  const last = story.put('leased', 'value', 2n);
  story.delete('dir/', 'dir0');
  story.revoke(1n);
  story.put('last', 'value');
  await story.compact();
  await expectAll(story, { lost: [revisions(5, last)] });
});

test('a lost deletion after the compaction removes keys that no entry names', async () => {
  const story = await Story.begin();
  story.grant(1n);
  story.put('leased', 'value', 1n);
  for (const key of ['dir/a', 'other']) story.put(key, 'value');
  story.purgeLog();
  story.put('intact', 'value');
  const first = story.put('first', 'value');
  story.delete('dir/', 'dir0');
  const last = story.revoke(1n);
  story.put('last', 'value');
  await expectAll(story, { lost: [revisions(first, last)] });
});

test('a put that an alarm or a missing lease has refused gives no value', async () => {
  const story = await purged();
  for (const key of ['a', 'b', 'c']) story.put(key, 'value');
  story.put('b', 'no lease', 7n);
  story.setNoSpace(true);
  story.put('c', 'no space');
  story.setNoSpace(false);
  const last = story.put('d', 'value');
  story.put('e', 'value');
  await story.compact();
  const { values, doubts } = await story.salvage({ lost: [revisions(last)] });
  assert.deepEqual([values.b, values.c, doubts.b, doubts.c], ['value', 'value', undefined, undefined]);
});

test('a put that has succeeded before a change of users shows that the other puts of root were allowed', async () => {
  const story = await Story.begin();
  story.enableAuth();
  for (const key of ['old0', 'old1']) story.put(key, 'old');
  story.purgeLog();
  for (const key of ['first', 'second']) story.put(key, 'value');
  // The number of revisions does not show whether the put or the transaction has failed.
  const lost = story.put('lost', 'value');
  story.swap('old1', 'fails', 2);
  story.addUser('ann');
  for (const key of ['old1', 'last']) story.put(key, 'value');
  await story.compact();
  await expectAll(story, { lost: [revisions(lost)] });
});

test('of two creations that can both have made the only lost revision, none is applied, and both are named', async () => {
  const story = await purged();
  story.put('first', 'value');
  story.swap('old1', 'fails', 0);
  const lost = story.swap('new', 'succeeds');
  story.put('last', 'value');
  await story.compact();
  const { values, doubts } = await story.salvage({ lost: [revisions(3), revisions(lost)] });
  assert.deepEqual(
    [values.old1, values.new, doubts],
    [undefined, undefined, { old1: 'lost-write', new: 'lost-write' }],
  );
});

test('a value is named if the log may only repeat the creations from before its beginning', async () => {
  const story = await Story.begin();
  for (const key of ['a', 'b', 'c']) story.swap(key, 'default');
  story.purgeLog();
  for (const key of ['a', 'b', 'c']) story.swap(key, key === 'b' ? 'new default' : 'default', 0);
  await story.compact();
  assert.deepEqual((await story.salvage({ lost: [revisions(3)] })).doubts, { b: 'unconfirmed' });
});

test('the transactions after the checkpoint are applied if the log has closed all gaps', async () => {
  const story = await purged();
  for (const key of ['old0', 'old1', 'old2', 'last']) story.swap(key, 'updated');
  await story.compact();
  story.commit();
  for (const key of ['created', 'old1', 'created', 'old1']) story.swap(key, `${story.revision}`);
  await expectAll(story, { lost: [revisions(6)] });
});

test('a restored key with an unknown version decides no comparison of versions, and stops no other request', async () => {
  const story = await purged();
  const revision = ['first', 'old0', 'last'].map((key) => story.put(key, 'value'))[1] as number;
  await story.compact();
  story.commit();
  story.revoke(7n);
  for (const value of ['created', 'updated']) story.swap('pod', value);
  await expectAll(story, { lost: [revisions(revision)] });
  for (const rangeEnd of ['', 'old1']) {
    const compare = compareOf('old0', { version: 2, rangeEnd: latin1ToBytes(rangeEnd) });
    story.apply({ txn: txnOf([compare], [{ requestPut: putOf(`to ${rangeEnd}`, 'value') }]) });
    assert.equal((await story.salvage({ lost: [revisions(revision)] })).doubts[`to ${rangeEnd}`], 'lost-write');
    story.commit();
  }
});

/** Of two updates, the first has succeeded and the second has failed. The files do not show which one. */
async function withOpenUpdates(between: (story: Story) => unknown): Promise<Story> {
  const story = await purged();
  for (const key of ['first', 'second']) story.put(key, 'value');
  story.swap('old0', 'succeeds');
  between(story);
  story.swap('old1', 'fails', 2);
  for (const key of ['old1', 'last']) story.put(key, 'value');
  await story.compact();
  story.commit();
  return story;
}

test('a transaction after the checkpoint is skipped if it compares an undecided key', async () => {
  const story = await withOpenUpdates(() => {});
  story.swap('old0', 'never written', 0);
  const { values, doubts, lost } = await story.salvage({ lost: [revisions(7)] });
  assert.deepEqual([values.old0, doubts, lost], [undefined, { old0: 'lost-write' }, []]);
});

test('a put at an unknown revision gives its value, and decides no comparison of that revision', async () => {
  const story = await withOpenUpdates((same) => same.put('between', 'value'));
  const damage = { lost: [revisions(7, 8)] };
  const { values, doubts } = await story.salvage(damage);
  assert.deepEqual([values.between, doubts.between], ['value', undefined]);
  story.swap('between', 'updated');
  assert.equal((await story.salvage(damage)).doubts.between, 'lost-write');
});

test('new revisions decide no comparison if the revision of the checkpoint stays unknown', async () => {
  const story = await withOpenUpdates(() => {});
  story.swap('old0', 'again');
  story.commit();
  for (const value of ['first', 'second']) story.swap('first', value);
  const { values, doubts } = await story.salvage({ lost: [revisions(7, Infinity)] });
  assert.deepEqual([values.first, doubts.first], ['first', 'lost-write']);
});

test('a key whose deletion the log proves is not reported as missing', async () => {
  const story = await purged();
  for (const key of ['first', 'dir/a']) story.put(key, 'value');
  story.delete('dir/', 'dir0');
  story.put('last', 'value');
  await story.compact();
  assert.deepEqual((await story.salvage({ lost: [revisions(2)] })).doubts, {});
});

test('a gap before the log stays in the report, and a gap within the log is closed', async () => {
  const story = await purged();
  for (const key of ['a', 'b', 'c']) story.put(key, 'value');
  await story.compact();
  const { values, lost } = await story.salvage({ lost: [revisions(4, 6)] });
  assert.deepEqual([Object.keys(values), lost], [['a', 'b', 'c', 'old0', 'old1'], [revisions(4)]]);
});

test('a log that cannot have made the records gives nothing back', async () => {
  const story = await purged();
  for (const key of ['a', 'b', 'c']) story.put(key, 'value');
  await story.compact();
  const { values, lost } = await story.salvage({ lost: [revisions(6)], changed: [7], lacksChecksums: true });
  assert.deepEqual([values.b, lost], [undefined, [revisions(6)]]);
});

test('in random stories, each key is right or reported', async () => {
  for (let seed = 1; seed <= 6; seed++) await checkRandomStory(seed);
});
