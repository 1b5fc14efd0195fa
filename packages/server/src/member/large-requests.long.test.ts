import assert from 'node:assert/strict';
import { test } from 'node:test';
import { put, read, startCluster, until } from '../testing/local-cluster.ts';
import type { Member } from './member.ts';

const requestBytesMax = 11 * 1024 * 1024;
const flags = [`--max-request-bytes=${requestBytesMax}`, '--election-timeout=2000'];

test('requests up to the configured limit are replicated and survive a restart, and larger ones are rejected', {
  timeout: 60_000,
}, async (t) => {
  const { cluster, leader } = await startCluster(t, ['a', 'b', 'c'], flags);
  const largest = 'x'.repeat(requestBytesMax - 64);
  const isThere = async (member: Member, key: string) => assert.ok((await read(member, key)) === largest, key);
  const local = cluster.follower();
  await put(leader, 'of the leader', largest);
  await put(local.member, 'of a follower', largest);
  await assert.rejects(put(leader, 'refused', `${largest}${'x'.repeat(64)}`), /ErrGRPCRequestTooLarge/);

  await until(() => local.member.revision() === leader.revision());
  await local.member.stop();
  await put(leader, 'missed', largest);
  await cluster.restart(local);
  for (const key of ['of the leader', 'of a follower', 'missed']) await isThere(local.member, key);
  assert.equal(await read(local.member, 'refused'), undefined);
  assert.deepEqual(cluster.errors, []);
});
