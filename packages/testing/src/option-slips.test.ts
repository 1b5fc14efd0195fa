import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkOptionSlips, harmless } from '@quorate/harness';
import { startTestCluster, type TestClusterOptions, type TestMember } from './test-cluster.ts';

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
  for (const options of [{ members: 0 }, { members: 1.5 }, { flags: { name: 'a' } }])
    await assert.rejects(startTestCluster(options), refusal);
});

test('moveLeader takes only a member of the cluster', async () => {
  await using cluster = await startTestCluster();
  for (const to of [null, 'member-1', 0, cluster.leader()])
    await assert.rejects(cluster.moveLeader(to as unknown as TestMember), refusal);
});
