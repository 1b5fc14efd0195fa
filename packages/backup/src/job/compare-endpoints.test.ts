import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NodeClock } from '@quorate/base/node';
import { double } from '@quorate/base/testing';
import { compareEndpoints } from './compare-endpoints.ts';
import type { JobClient } from './contract.ts';
import { Scope } from './scope.ts';

/** Each endpoint reports these leaders one after the other, and then keeps the last one. */
function compare(leaders: Record<string, bigint[]>): Promise<void> {
  const status = async ({ endpoint }: { endpoint: string }) => {
    const own = leaders[endpoint] as bigint[];
    return { clusterId: 7n, leaderId: own.length > 1 ? own.shift() : own[0] };
  };
  const client = double<JobClient>({ endpoints: Object.keys(leaders), maintenance: { status } });
  return compareEndpoints(client, new Scope(new NodeClock()), 1);
}

test('two lasting leaders are two clusters, but an election or a member without a leader is not', async () => {
  await assert.rejects(compare({ a: [1n], b: [2n], c: [2n] }), /a has the leader 1, b has the leader 2/);
  await compare({ a: [1n, 1n, 2n], b: [2n] });
  await compare({ a: [0n], b: [2n] });
});
