import assert from 'node:assert/strict';
import { test } from 'node:test';
import { revisions, Story } from './testing/story.ts';

/** Adds a put whose record is lost, and returns the rewind for that damage. */
const rewindOf = (story: Story) => story.findRewind({ lost: [revisions(story.put('lost', `${story.index}`))] });

test('a rewind begins at a put before the gap, and knows whether the log has an earlier write', async () => {
  const story = await Story.begin();
  story.grant(1n);
  story.put('a', 'value');
  assert.deepEqual(await rewindOf(story), { index: 2, revision: 2, isFirstWrite: true, revokedLeases: [] });
  story.purgeLog();
  story.delete('a');
  story.put('b', 'value');
  assert.deepEqual(await rewindOf(story), { index: 5, revision: 5, isFirstWrite: false, revokedLeases: [] });
});

test('a rewind goes back at most 32 revisions before the gap', async () => {
  const story = await Story.begin();
  for (let i = 0; i < 40; i++) story.put('key', `${i}`);
  assert.equal((await rewindOf(story))?.revision, 10);
});

test('a rewind does not begin before the compaction', async () => {
  const story = await Story.begin();
  for (const key of ['a', 'b', 'c']) story.put(key, 'value');
  await story.compact();
  assert.equal((await rewindOf(story))?.revision, 4);
});

test('a rewind does not begin at a put that has two records', async () => {
  const story = await Story.begin();
  story.put('a', 'same');
  story.purgeLog();
  story.put('a', 'same');
  assert.equal(await rewindOf(story), undefined);
});

test('a rewind does not begin at a put that two entries have', async () => {
  const story = await Story.begin();
  story.swap('a', 'same', 99);
  story.swap('a', 'same');
  assert.equal(await rewindOf(story), undefined);
});

test('a rewind does not take a tombstone for the put of an empty value', async () => {
  const story = await Story.begin();
  story.put('a', 'value');
  story.purgeLog();
  story.swap('a', '', 99);
  story.delete('a');
  assert.equal(await rewindOf(story), undefined);
});

const ruleChanges: Record<string, (story: Story) => void> = {
  users: (story) => story.addUser('ann'),
  alarms: (story) => story.setNoSpace(false),
};

for (const [rules, change] of Object.entries(ruleChanges)) {
  test(`a rewind begins after the last change of ${rules} before the checkpoint`, async () => {
    const story = await Story.begin();
    story.put('a', 'value');
    change(story);
    const revision = story.put('b', 'value');
    const lost = [revisions(story.put('lost', 'value'))];
    story.commit();
    change(story);
    assert.equal((await story.findRewind({ lost }))?.revision, revision);
  });
}

test('a rewind needs the entries up to the checkpoint', async () => {
  const story = await Story.begin();
  for (const key of ['a', 'b', 'c']) story.put(key, 'value');
  assert.equal(await story.findRewind({ lost: [revisions(3)], lastIndex: 2 }), undefined);
});

test('a rewind names the leases that are revoked between its put and the checkpoint', async () => {
  const story = await Story.begin();
  story.revoke(1n);
  story.put('a', 'value');
  story.revoke(2n);
  assert.deepEqual((await rewindOf(story))?.revokedLeases, [2n]);
});
