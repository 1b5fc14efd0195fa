import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { errors, etcdserverpb, services } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import { call, startWithClient } from '../testing/member-client.ts';
import { insideOf } from './member-inside.ts';
import type { QuorateOptions } from './quorate-options.ts';

const { RequestOp, PutRequest } = etcdserverpb;
const { DeleteRange, Txn, Compact } = services.KV.methods;
const full = { details: errors.MemoryFull.message };

/** The index has memory for about 55 batches. */
async function start(t: TestContext, flags: NonNullable<QuorateOptions['flags']>) {
  const { member, client } = await startWithClient(t, { memoryLimit: '128MiB', flags });
  let batches = 0;
  const create = async () => {
    const batch = batches++;
    const keys = Array.from({ length: 100 }, (_, i) => utf8ToBytes(`${batch}/${i}`.padEnd(4000, '.')));
    const success = keys.map((key) => RequestOp.create({ requestPut: PutRequest.create({ key }) }));
    await call(client, Txn, { success });
    return batch;
  };
  const remove = (batch: number) =>
    call(client, DeleteRange, { key: utf8ToBytes(`${batch}/`), rangeEnd: utf8ToBytes(`${batch}0`) });
  const { store, memory } = insideOf(member);
  const usedShare = () => store.indexBytes / memory.indexBytes;
  const churn = async () => {
    for (let i = 0; i < 120; i++) {
      await remove(await create());
      assert.ok(usedShare() < 1.03, `the index uses ${usedShare()} of its memory`);
    }
  };
  return { client, store, create, remove, churn, usedShare };
}

test('an embedded member makes room for keys that come and go', async (t) => {
  await (await start(t, {})).churn();
});

test('without compactions, deleted keys fill the index, and a compaction frees it', async (t) => {
  const { client, store, create, churn, usedShare } = await start(t, { 'auto-compaction-retention': 0 });
  await assert.rejects(churn(), full);
  await call(client, Compact, { revision: store.currentRevision, physical: true });
  assert.ok(usedShare() < 0.03);
  await create();
});

for (const clientCompacts of [false, true]) {
  test(`the autopilot makes room for keys that come and go${clientCompacts ? ', also if a client compacts' : ''}`, async (t) => {
    const { client, store, churn } = await start(t, { autopilot: true });
    if (clientCompacts) await call(client, Compact, { revision: 1 });
    await churn();
    assert.ok(store.compactRevision < store.currentRevision - 10, 'the newest history stays');
  });
}

test('with the autopilot, only live keys fill the index, and a delete makes room without another write', async (t) => {
  const { client, create } = await start(t, { autopilot: true });
  await assert.rejects(async () => {
    for (let i = 0; i < 100; i++) await create();
  }, full);
  await call(client, DeleteRange, { key: utf8ToBytes('10/'), rangeEnd: utf8ToBytes('16/') });
  for (let i = 0; i < 4; i++) await create();
});
