import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LocalCluster } from '../testing/local-cluster.ts';

test('readIndexWithNextHeartbeat sends nothing, and the responses to the next heartbeats confirm it', () => {
  const cluster = new LocalCluster(3);
  const [leader, follower] = [cluster.elect(1n), cluster.node(2n)];
  const requestContext = Uint8Array.of(7);
  leader.raw.tick();
  for (const { raw } of [leader, follower]) raw.readIndexWithNextHeartbeat(requestContext);
  cluster.settle();
  assert.deepEqual(leader.reads, []);
  leader.raw.tick();
  cluster.settle();
  assert.deepEqual([leader.reads, follower.reads], [[{ index: leader.raft.log.committed, requestContext }], []]);
});
