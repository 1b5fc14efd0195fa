import assert from 'node:assert/strict';
import { test } from 'node:test';
import { services } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import { insideOf } from '../start/member-inside.ts';
import { call, startWithClient } from '../testing/member-client.ts';

const { Compact, Put } = services.KV.methods;

test('a member rejects a repeated physical compaction only when it has deleted the history', async (t) => {
  const { member, client } = await startWithClient(t, { flags: { 'compaction-batch-limit': 1 } });
  for (let i = 0; i < 10; i++) await call(client, Put, { key: utf8ToBytes('k') });
  await call(client, Compact, { revision: 11 });
  const events: string[] = [];
  const deleted = insideOf(member)
    .store.whenCompacted()
    .then(() => events.push('deleted'));
  await assert.rejects(call(client, Compact, { revision: 11, physical: true }), /has been compacted/);
  events.push('rejected');
  await deleted;
  assert.deepEqual(events, ['deleted', 'rejected']);
});
