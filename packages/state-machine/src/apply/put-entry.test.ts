import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { latin1ToBytes, nextBelow, SeededRandom } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { bytesOf } from '../mvcc/encoded.ts';
import { PutEntry } from './put-entry.ts';
import { TestMachine } from './testing/test-machine.ts';

const { Compare, CompareResult, CompareTarget, InternalRaftRequest, PutRequest, RangeRequest } = etcdserverpb;
const { RequestHeader, RequestOp, TxnRequest } = etcdserverpb;

/** The generated codec decodes each entry with a user name. */
const entryOf = (txn: etcdserverpb.TxnRequest, username = '') =>
  InternalRaftRequest.encode(InternalRaftRequest.create({ txn, header: RequestHeader.create({ id: 1n, username }) }));

function resultOf(machine: TestMachine, data: Uint8Array): unknown {
  const result = machine.applyBytes(data, 1n);
  return result.kind === 'txn' ? [result.revision, result.succeeded, result.responses.map(bytesOf)] : result;
}

const names = ['a', 'b', 'c'.repeat(200)];

/** Returns a guarded put, or a transaction that differs from one in a few points. */
function drawTxn(random: SeededRandom, machine: TestMachine): etcdserverpb.TxnRequest {
  const pick = <T>(...values: T[]) => values[nextBelow(random, values.length)] as T;
  const mostly = <T>(usual: T, ...others: T[]) => (nextBelow(random, 5) > 0 ? usual : pick(...others));
  const [key, other] = [latin1ToBytes(pick(...names)), latin1ToBytes(pick(...names))];
  const current = (machine.range({ key }) as etcdserverpb.RangeResponse).kvs[0]?.modRevision ?? 0;
  const compare = Compare.create({
    key,
    target: mostly<number>(CompareTarget.MOD, CompareTarget.CREATE, CompareTarget.VERSION),
    result: mostly<number>(CompareResult.EQUAL, CompareResult.LESS, CompareResult.NOT_EQUAL),
    modRevision: mostly(current, 0, -1, current + 1, current + 2 ** 32, undefined),
    ...mostly({}, { rangeEnd: latin1ToBytes('z') }),
  });
  const value = new Uint8Array(pick(0, 3, 20_000)).fill(current);
  const options = pick(
    {},
    {},
    { lease: 5n },
    { lease: 6n },
    { prevKv: true },
    { ignoreLease: true },
    { ignoreValue: true },
  );
  const put = RequestOp.create({ requestPut: PutRequest.create({ key: mostly(key, other), value, ...options }) });
  const get = RequestOp.create({ requestRange: RangeRequest.create({ key, revision: mostly(0, 1e9) }) });
  return TxnRequest.create({
    compare: mostly([compare], [], [compare, { ...compare, modRevision: 1 }]),
    success: mostly([put], [], [get], [put, get]),
    failure: pick([], [get], [get], [put], [get, put]),
  });
}

test('a guarded put has the same effect whether the fast path or the generated codec decodes its entry', async () => {
  const random = new SeededRandom(1);
  let size = 0;
  const open = () => TestMachine.open(new NodeClock(), { quotaBytes: 100_000, size: () => size });
  const [fast, general] = [await open(), await open()];
  const stateOf = (machine: TestMachine) => [
    machine.overQuota,
    machine.range({ key: latin1ToBytes('a'), rangeEnd: latin1ToBytes('z') }),
  ];
  for (const machine of [fast, general]) machine.grant(5n);
  let guarded = 0;
  for (let round = 0; round < 600; round++) {
    size = round % 7 === 0 ? 90_000 : 0;
    const txn = drawTxn(random, general);
    if (new PutEntry().readGuarded(entryOf(txn))) guarded++;
    assert.deepEqual(resultOf(fast, entryOf(txn)), resultOf(general, entryOf(txn, 'u')), `round ${round}`);
    assert.deepEqual(stateOf(fast), stateOf(general), `round ${round}`);
    if (round % 11 === 0) for (const machine of [fast, general]) machine.delete('a');
  }
  assert.ok(guarded > 80, `${guarded} guarded puts`);
});

test('a guarded put with a revision beyond the safe integers fails its compare', async () => {
  const key = latin1ToBytes('a');
  const compare = [Compare.create({ key, target: CompareTarget.MOD, modRevision: -1 })];
  const data = entryOf(
    TxnRequest.create({ compare, success: [RequestOp.create({ requestPut: PutRequest.create({ key }) })] }),
  );
  // Without the last of its 64 bits, -1 is the largest int64.
  data[data.lastIndexOf(0xff) + 1] = 0;
  const result = (await TestMachine.open(new NodeClock())).applyBytes(data, 1n);
  assert.ok(result.kind === 'txn' && !result.succeeded);
});
