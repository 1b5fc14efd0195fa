import assert from 'node:assert/strict';
import { test } from 'node:test';
import { latin1ToBytes } from '@quorate/base';
import { double } from '@quorate/base/testing';
import type { DamagedTree } from '@quorate/bbolt';
import { BucketId, MetaKey, type PlainBucketId } from '@quorate/storage';
import { valueIn } from './plain-buckets.ts';

test('a pair with which a member could not start counts as lost', () => {
  const zeros = '\0'.repeat(6);
  const rows: readonly (readonly [PlainBucketId, string, string, boolean])[] = [
    [BucketId.auth, 'authEnabled', '\x01', true],
    [BucketId.auth, 'authEnabled', '\x02', false],
    [BucketId.auth, 'authEnabled', '\0\0', false],
    [BucketId.auth, 'authEnabldd', '\x01', false],
    [BucketId.meta, MetaKey.term, `\0\x1f${zeros}`, true],
    [BucketId.meta, MetaKey.term, `\0\x20${zeros}`, false],
    [BucketId.meta, MetaKey.term, `\x01\0${zeros}`, false],
    [BucketId.meta, MetaKey.term, zeros, false],
    [BucketId.meta, MetaKey.finishedCompactRevision, zeros, false],
    [BucketId.cluster, 'clusterVersion', '3.6.0', true],
    [BucketId.cluster, 'clusterVersion', '3.x.0', false],
    [BucketId.cluster, 'downgrade', '{', false],
    [BucketId.membersRemoved, 'a1', 'removed', true],
    [BucketId.membersRemoved, 'g1', 'removed', false],
    [BucketId.authUsers, 'ann', '\n\x03ann', true],
    [BucketId.authUsers, 'ann', '\n\x03anm', false],
  ];
  for (const [id, name, text, isPlausible] of rows) {
    const pair = { key: latin1ToBytes(name), value: latin1ToBytes(text), isBucket: false };
    const tree = double<DamagedTree>({ elements: () => [undefined, pair] });
    assert.equal(valueIn(tree, id, name), isPlausible ? pair.value : undefined, JSON.stringify([name, text]));
  }
});
