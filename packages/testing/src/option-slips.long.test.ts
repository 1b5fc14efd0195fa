import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkOptionSlips, harmless } from '@quorate/harness';
import { startTestCluster, type TestClusterOptions } from './test-cluster.ts';

const refusal = { code: 'embed/option' };

test('a slip in any option of a test cluster throws, or has the effect of the default', async () => {
  await checkOptionSlips<TestClusterOptions>({
    cases: { members: harmless('number'), flags: harmless('object') },
    valid: () => ({}),
    refusal,
    state: () => {},
    async call(options) {
      await using cluster = await startTestCluster(options);
      return cluster.members.length;
    },
  });
  for (const [name, options] of [
    ['no members', { members: 0 }],
    ['a fraction of a member', { members: 1.5 }],
    ['a flag that the cluster sets itself', { flags: { name: 'a' } }],
  ] as const)
    await assert.rejects(startTestCluster(options), refusal, name);
});

test('moveLeader takes only a member of the cluster', async () => {
  await using cluster = await startTestCluster();
  // @ts-expect-error None of these values is a member.
  for (const to of [null, 'member-1', 0, cluster.leader()]) await assert.rejects(cluster.moveLeader(to), refusal);
});
