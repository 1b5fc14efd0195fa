import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { latin1ToBytes } from '@quorate/base';
import { BucketId } from '@quorate/storage';
import { compareOf, deleteOf, putOf, revisions, Story, txnOf } from './testing/story.ts';

const { CompareTarget, RangeRequest } = etcdserverpb;
/** The key `lost` has this revision. */
const lost = [revisions(2)];

/** Returns a compacted checkpoint with the keys `lost`, `kept` and `leased`, and an empty log. */
async function checkpoint(): Promise<Story> {
  const story = await Story.begin();
  story.grant(1n);
  story.grant(2n);
  story.put('lost', 'value', 2n);
  story.put('kept', 'value');
  story.put('leased', 'value', 1n);
  await story.compact();
  story.purgeLog();
  story.commit();
  return story;
}

test('a gap makes older keys outdated, unless a compaction has finished after it', async () => {
  const story = await checkpoint();
  assert.deepEqual((await story.salvage({ lost: [revisions(3)] })).doubts, {});
  for (const key of ['lost', 'later']) story.put(key, 'again');
  story.purgeLog();
  story.commit();
  const { doubts } = await story.salvage({ lost: [revisions(5)] });
  assert.deepEqual(doubts, { lost: 'outdated', kept: 'outdated', leased: 'outdated' });
});

test('a record that an old leaf has in a gap is outdated', async () => {
  const { doubts } = await (await checkpoint()).salvage({ lost, oldLeaves: [2] });
  assert.deepEqual(doubts, { lost: 'outdated' });
});

const putIf = (compare: etcdserverpb.Compare) => ({
  txn: txnOf([compare], [{ requestPut: putOf('result', 'value') }]),
});
const rangeEnd = latin1ToBytes('z');
const requestRange = RangeRequest.create({ key: rangeEnd, revision: 4 });
const skipped = {
  'compares an absent key': putIf(compareOf('lost', { version: 0 })),
  'compares a range': putIf(compareOf('kept', { rangeEnd, version: 1 })),
  'compares an absent key in a nested transaction': {
    txn: txnOf([], [{ requestTxn: putIf(compareOf('lost', { version: 0 })).txn }]),
  },
  'reads at a revision': { txn: txnOf([], [{ requestRange }, { requestPut: putOf('result', 'value') }]) },
  'keeps the value of an absent key': { put: putOf('result', '', { ignoreValue: true }) },
  'keeps the lease of an absent key': { put: putOf('result', 'value', { ignoreLease: true }) },
};

for (const [what, request] of Object.entries(skipped)) {
  test(`on a state with a gap, a request is skipped and reported if it ${what}`, async () => {
    const story = await checkpoint();
    story.apply(request);
    const { values, doubts, state } = await story.salvage({ lost });
    assert.deepEqual([values.result, doubts, state.doubts.skippedRequests], [undefined, { result: 'lost-write' }, 1]);
  });
}

test('a transaction is skipped if it compares a doubtful key, and the keys that it may delete are reported', async () => {
  const story = await checkpoint();
  story.apply({ txn: txnOf([compareOf('lost', { version: 1 })], [{ requestDeleteRange: deleteOf('k', 'l') }]) });
  const { values, doubts } = await story.salvage({ lost, oldLeaves: [2] });
  assert.deepEqual([values.kept, doubts.kept], ['value', 'lost-write']);
});

test('a creation is skipped after a skipped creation, even if no revision is lost', async () => {
  const story = await checkpoint();
  story.swap('key', 'first', 0, 1n);
  story.swap('key', 'never written', 0);
  assert.equal((await story.salvage({ buckets: [BucketId.lease] })).values.key, undefined);
});

for (const bucket of ['auth', 'authUsers', 'authRoles', 'alarm'] as const) {
  test(`each write of a key is skipped if the bucket ${bucket} is damaged`, async () => {
    const story = await checkpoint();
    story.put('result', 'value');
    story.grant(3n);
    const { doubts, state } = await story.salvage({ buckets: [BucketId[bucket]] });
    assert.deepEqual([doubts, state.doubts.skippedRequests], [{ result: 'lost-write' }, 1]);
  });
}

test('only the requests with a lease are skipped if the leases are damaged', async () => {
  const story = await checkpoint();
  story.swap('plain', 'value');
  story.put('result', 'value', 1n);
  story.revoke(1n);
  const { values, state } = await story.salvage({ buckets: [BucketId.lease] });
  assert.deepEqual([values.plain, values.result, state.doubts.skippedRequests], ['value', undefined, 2]);
});

test('the keys of a skipped revocation are reported', async () => {
  const story = await checkpoint();
  story.revoke(1n);
  assert.deepEqual((await story.salvage({ buckets: [BucketId.alarm] })).doubts, { leased: 'lost-write' });
});

const drifts: Record<string, [(story: Story) => unknown, boolean]> = {
  'a skipped transaction': [(story) => story.swap('lost', 'again'), true],
  'the deletion of an absent key': [(story) => story.delete('lost'), true],
  'a revocation without known keys': [(story) => story.revoke(2n), true],
  'a deletion in a branch that is not taken': [
    (story) =>
      story.apply({
        txn: txnOf([], [{ requestDeleteRange: deleteOf('lost') }], [{ requestDeleteRange: deleteOf('kept') }]),
      }),
    true,
  ],
  'the deletion of a known key': [(story) => story.swap('leased', undefined), false],
  'the deletion of a range with a known key': [(story) => story.delete('l', 'm'), false],
  'a revocation with a known key': [(story) => story.revoke(1n), false],
};

for (const [what, [request, mayDrift]] of Object.entries(drifts)) {
  test(`after ${what}, a comparison of a new mod revision is ${mayDrift ? 'skipped' : 'applied'}`, async () => {
    const story = await checkpoint();
    request(story);
    for (const value of ['first', 'second']) story.swap('kept', value);
    const { values, doubts } = await story.salvage({ lost });
    assert.deepEqual([values.kept, doubts.kept], mayDrift ? ['first', 'lost-write'] : ['second', undefined]);
  });
}

test('a deletion that finds only a doubtful key may not have made a revision', async () => {
  const story = await checkpoint();
  story.delete('lost');
  assert.equal((await story.salvage({ lost, oldLeaves: [2] })).state.doubts.driftsAfter, 4);
});

test('after a put of a lost key, its mod revision and its value can be compared, but not its version', async () => {
  const story = await checkpoint();
  story.put('lost', 'first');
  story.swap('lost', 'second');
  story.apply(putIf(compareOf('lost', { target: CompareTarget.VALUE, value: latin1ToBytes('second') })));
  story.apply({ txn: txnOf([compareOf('lost', { version: 3 })], [{ requestPut: putOf('counted', 'value') }]) });
  const { values, doubts } = await story.salvage({ lost });
  assert.deepEqual([values.lost, values.result, doubts], ['second', 'value', { counted: 'lost-write' }]);
});

test('the create revision of a key that was put after a skipped request cannot be compared', async () => {
  const story = await checkpoint();
  story.swap('skipped', 'value', 0, 1n);
  const createRevision = story.put('key', 'value');
  story.apply(putIf(compareOf('key', { target: CompareTarget.CREATE, createRevision })));
  assert.equal((await story.salvage({ buckets: [BucketId.lease] })).doubts.result, 'lost-write');
});

test('an absent key that the log has put is reported, unless it had a lease or the log deletes it', async () => {
  const story = await Story.begin();
  story.grant(1n);
  for (const key of ['missing', 'deleted']) story.put(key, 'value');
  story.put('leased', 'value', 1n);
  story.delete('deleted');
  // The log cannot close the gap, because it ends before the checkpoint.
  const lastIndex = story.index;
  story.put('last', 'value');
  assert.deepEqual((await story.salvage({ lost: [revisions(2, 5)], lastIndex })).doubts, { missing: 'missing' });
});

test('a replay may have undone later writes only if the ends of both the records and the log are lost', async () => {
  const story = await checkpoint();
  story.delete('absent');
  story.put('put', 'value');
  story.delete('kept');
  const doubtsWith = async (gaps: typeof lost, more = {}) => {
    const { doubts } = await story.salvage({ lost: gaps, ...more });
    return [doubts.put, doubts.kept];
  };
  const [lostEnd, shortLog] = [[revisions(4, Infinity)], { lastIndex: story.index }];
  assert.deepEqual(await doubtsWith(lostEnd, shortLog), ['outdated', 'missing']);
  assert.deepEqual(await doubtsWith(lostEnd), [undefined, undefined]);
  assert.deepEqual(await doubtsWith(lost, shortLog), [undefined, undefined]);
});

test('a value that may be damaged is reported as such, even if its key also lacks a write', async () => {
  const story = await checkpoint();
  story.swap('kept', 'skipped');
  assert.equal((await story.salvage({ isSuspect: true })).doubts.kept, 'unchecked');
});

test('a gap after the checkpoint makes a key outdated that the log has given back', async () => {
  const story = await Story.begin();
  for (const key of ['a', 'b', 'c']) story.put(key, 'value');
  story.commit();
  for (const key of ['b', 'd']) story.put(key, 'later');
  const { doubts } = await story.salvage({ lost: [revisions(3), revisions(5)], hasLaterLeaves: true, lastIndex: 3 });
  assert.equal(doubts.b, 'outdated');
});
