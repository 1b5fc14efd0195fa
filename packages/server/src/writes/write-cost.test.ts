import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { etcdserverpb, type Init, services } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import { double } from '@quorate/base/testing';
import { startTimed } from '../member/testing/timed-cluster.ts';
import { RequestField } from '../replica/proposals.ts';
import { type CallSettings, ScriptedCall } from '../services/testing/scripted-call.ts';
import { readsOfDelete, readsOfPut } from './write-cost.ts';
import { WritePipeline, type WritePipelineDeps } from './write-pipeline.ts';

const { RequestOp, PutRequest, RangeRequest, DeleteRangeRequest, TxnRequest } = etcdserverpb;
const { Txn, DeleteRange } = services.KV.methods;
const all = { key: utf8ToBytes('k'), rangeEnd: utf8ToBytes('l') };
const read = (request: Init<etcdserverpb.RangeRequest>) =>
  RequestOp.create({ requestRange: RangeRequest.create(request) });
const deleteAll = RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create(all) });

/** Starts a member with 1,100 keys. That is more than an estimate counts exactly. */
async function startFilled(t: TestContext) {
  const { leader } = await startTimed(t, { flags: ['--max-txn-ops=2000'] });
  const { member } = leader;
  const success = Array.from({ length: 1100 }, (_, i) =>
    RequestOp.create({ requestPut: PutRequest.create({ key: utf8ToBytes(`k${1000 + i}`) }) }),
  );
  await leader.call(Txn, { success });
  const admit = (operations: etcdserverpb.RequestOp[], changes: object = {}, settings?: CallSettings) => {
    const call = new ScriptedCall(Txn, settings);
    const outcome = { extraBytes: 0, applied() {}, failed() {} };
    let isAdmitted = false;
    const writes = new WritePipeline(
      double<WritePipelineDeps>({
        ...{ access: member.access, auth: member.access, serving: member.serving, budget: member.memory },
        ...{ quota: member.quota, compatibility: { inspects: () => false }, capacity: { isOpen: true } },
        store: () => member.store,
        replica: { pendingProposals: 0 },
        proposals: {
          propose: () => {
            isAdmitted = true;
          },
        },
        ...changes,
      }),
    );
    const reads = TxnRequest.create({ success: operations });
    writes.admit({ call, field: RequestField.txn, request: new Uint8Array(), outcome, reads });
    assert.equal(isAdmitted, call.status === 'open');
    return {
      extraBytes: outcome.extraBytes,
      status: call.status,
      limits: call.limits,
      reservedBytes: call.reservedBytes,
    };
  };
  return { leader, member, admit };
}

test('a write counts by the keys that it visits, including those that earlier writes may add to its ranges', async (t) => {
  const { leader, admit } = await startFilled(t);
  const busy = { replica: { pendingProposals: 10 } };
  assert.deepEqual(admit([deleteAll]), { extraBytes: 1100 * 32, status: 'open', limits: [], reservedBytes: [] });
  assert.equal(admit([deleteAll], busy).extraBytes, 1110 * 32);
  await leader.put('long', 'v'.repeat(160_000));
  const { extraBytes, reservedBytes } = admit([read({ key: utf8ToBytes('long') })], busy);
  assert.deepEqual([Math.round(extraBytes / 100), reservedBytes], [100, []]);
});

test('a write reserves five bytes for each key of its response, if these are more than 64 KiB', async (t) => {
  const { admit } = await startFilled(t);
  const reserved = (count: number) => admit(new Array(count).fill(read(all))).reservedBytes;
  assert.deepEqual([reserved(11), reserved(12)], [[], [12 * 1100 * 5]]);
  assert.deepEqual(admit(new Array(12).fill(deleteAll)).reservedBytes, []);
});

test('a write that reads the store too often is refused, but a caller without permission learns nothing of that', async (t) => {
  const { leader, member, admit } = await startFilled(t);
  const excessive = new Array(200).fill(read(all));
  const verdict = (settings?: CallSettings) => {
    const { status, limits, extraBytes } = admit(excessive, {}, settings);
    return [status, ...limits, extraBytes];
  };
  assert.deepEqual(verdict(), ['TxnReadsTooMuch', 'txn-reads', 0]);
  const before = member.lastIndex();
  assert.equal(await leader.statusOf(Txn, { success: [...excessive, deleteAll] }), 'TxnReadsTooMuch');
  assert.equal(member.lastIndex(), before);
  const { root, al } = await leader.enableAuth();
  assert.deepEqual(verdict(root), ['TxnReadsTooMuch', 'txn-reads', 0]);
  assert.deepEqual(
    [verdict(al), verdict()],
    [
      ['open', 0],
      ['open', 0],
    ],
  );
  assert.deepEqual(verdict({ metadata: { token: 'x.1' } }), ['ErrGRPCInvalidAuthToken', 0]);
});

test('a write whose response cannot fit into a message is refused before it is proposed', async (t) => {
  const { leader, admit } = await startFilled(t);
  await leader.put('long', 'v'.repeat(1_000_000));
  const verdict = (count: number) => {
    const { status, limits } = admit([...new Array(count).fill(read({ key: utf8ToBytes('long') })), deleteAll]);
    return [status, ...limits];
  };
  assert.deepEqual([verdict(2100), verdict(2200)], [['open'], ['ResponseTooLarge', 'response-size']]);
});

test('a long delete is refused only if the memory of the key index cannot hold its tombstones', async (t) => {
  const { leader, member, admit } = await startFilled(t);
  const neededBytes = 1100 * ('k1000'.length + 100);
  const withIndex = (indexBytes: number, usedBytes: number) => {
    Object.defineProperty(member.store, 'indexBytes', { value: usedBytes, configurable: true });
    return { budget: { ...member.memory, indexBytes } };
  };
  assert.equal(admit([deleteAll], withIndex(2 * neededBytes, 0)).status, 'open');
  // A sixth of the limit is always available.
  assert.equal(admit([deleteAll], withIndex(6 * neededBytes, 1e9)).status, 'open');
  const tight = withIndex(6 * neededBytes - 6, 1e9);
  assert.deepEqual([admit([deleteAll], tight).limits, admit([read(all)], tight).limits], [['delete-size'], []]);
  Object.assign(member.memory, tight.budget);
  assert.deepEqual([await leader.statusOf(DeleteRange, all), leader.has('k1000')], ['DeleteTooLarge', true]);
  assert.equal(await leader.statusOf(DeleteRange, { key: utf8ToBytes('k1000') }), 'OK');
});

test('only a put or a delete that reads a value or deletes a range has a cost to check', () => {
  const { key } = all;
  for (const [name, fields, reads] of [
    ['a put with a value and a lease', { value: key, lease: 7n, ignoreLease: true }, false],
    ['a put with prevKv', { prevKv: true }, true],
    ['a put with ignoreValue', { ignoreValue: true }, true],
  ] as const) {
    const put = PutRequest.create({ key, ...fields });
    assert.deepEqual(readsOfPut(put)?.success[0]?.requestPut, reads ? put : undefined, name);
  }
  for (const [name, fields, reads] of [
    ['a delete of one key', {}, false],
    ['a delete of a range', all, true],
    ['a delete with prevKv', { prevKv: true }, true],
  ] as const) {
    const request = DeleteRangeRequest.create({ key, ...fields });
    assert.deepEqual(readsOfDelete(request)?.success[0]?.requestDeleteRange, reads ? request : undefined, name);
  }
});
