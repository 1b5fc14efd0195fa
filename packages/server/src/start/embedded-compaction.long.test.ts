import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk } from '@quorate/base';
import type { Client } from '@quorate/client';
import { freePorts, waitUntil } from '@quorate/harness';
import { insideOf } from './member-inside.ts';
import { startQuorate } from './start-quorate.ts';

const quotaBytes = 8_000_000;
const flags = { 'quota-backend-bytes': quotaBytes, 'election-timeout': 500, 'heartbeat-interval': 50 };
const withoutCompaction = { ...flags, 'auto-compaction-retention': 0 };
const value = 'x'.repeat(4_000);

/** Writes this share of the quota to one key. */
async function rewrite(client: Client, share: number): Promise<void> {
  for (let bytes = 0; bytes < share * quotaBytes; bytes += value.length) await client.put('key', value);
}

for (const worker of [false, true]) {
  test(`a member ${worker ? 'in a worker ' : ''}keeps its history until the quota is near, and then keeps taking writes`, async () => {
    await using member = await startQuorate({ inMemory: true, flags, worker });
    const client = member.client();
    await client.put('key', 'first');
    await rewrite(client, 0.75);
    assert.equal((await client.get('key', { revision: 2 }))?.value, 'first');
    await rewrite(client, 3);
    await assert.rejects(client.get('key', { revision: 2 }), { symbol: 'ErrGRPCCompacted' });
    const { modRevision = 0 } = (await client.get('key')) ?? {};
    assert.ok(await client.get('key', { revision: modRevision - Math.floor(quotaBytes / value.length / 4) }));
  });
}

test('a member with a chosen retention does not compact, and a later start without it ends the alarm', async () => {
  const options = { disk: new MemoryDisk(), quiet: true };
  {
    await using full = await startQuorate({ ...options, flags: withoutCompaction });
    await assert.rejects(rewrite(full.client(), 2), { symbol: 'ErrGRPCNoSpace' });
    await waitUntil('the alarm', 60_000, () => insideOf(full).alarms().length > 0);
    assert.ok(await full.client().get('key', { revision: 2 }));
  }
  await using running = await startQuorate({ ...options, flags });
  await waitUntil('the end of the alarm', 60_000, () => insideOf(running).alarms().length === 0);
  await rewrite(running.client(), 1);
});

test('a member compacts before another member that counts the history reaches the same quota', async () => {
  const urls = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const cluster = { 'initial-cluster': urls.map((url, i) => `m${i}=${url}`).join() };
  const start = (i: number, own: typeof flags) =>
    startQuorate({ inMemory: true, peerUrls: urls.slice(i, i + 1), flags: { ...own, ...cluster, name: `m${i}` } });
  const members = await Promise.all([start(0, flags), start(1, withoutCompaction)]);
  await using embedded = members[0];
  await using other = members[1];
  if (other.isLeader) await other.client().maintenance.moveLeader(embedded.memberId);
  await rewrite(other.client(), 3);
  assert.deepEqual(insideOf(other).alarms(), []);
});
