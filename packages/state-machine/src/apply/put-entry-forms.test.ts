// These tests compare the decoder of frequent entries with the generated codec, on intact and on changed entries.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DecodeError, etcdserverpb } from '@quorate/api';
import { latin1ToBytes } from '@quorate/base';
import { PutEntry } from './put-entry.ts';
import { readShortLength } from './short-length.ts';
import { compare, putOp, rangeOp } from './testing/test-machine.ts';

type Request = Partial<etcdserverpb.InternalRaftRequest>;
const { CompareTarget, InternalRaftRequest, PutRequest, RequestHeader, TxnRequest } = etcdserverpb;

const entryOf = (request: Request, id: bigint) =>
  InternalRaftRequest.encode(InternalRaftRequest.create({ ...request, header: RequestHeader.create({ id }) }));
const describe = (id: bigint | undefined, put: etcdserverpb.PutRequest, guard: unknown[]) =>
  [id, put.key.toHex(), put.value.toHex(), put.lease, put.prevKv, put.ignoreValue, put.ignoreLease, guard].join();

/** The decoder is reused, as in the applier. */
const entry = new PutEntry();

/** Returns undefined if the decoder leaves the entry to the codec. */
function readFast(data: Uint8Array): string | undefined {
  const isPut = entry.read(data);
  if (!isPut && !entry.readGuarded(data)) return undefined;
  const { call, guard, idHigh, idLow } = entry;
  const [key, value] = [
    call.key.subarray(call.keyStart, call.keyEnd),
    call.value.subarray(call.valueStart, call.valueEnd),
  ];
  const compared = [data.subarray(guard.keyStart, guard.keyEnd).toHex(), guard.modRevision, CompareTarget.MOD, 0, 0];
  return describe((BigInt(idHigh) << 32n) | BigInt(idLow), { ...call, key, value }, isPut ? [] : compared);
}

function readWithCodec(data: Uint8Array): string {
  const { header, put, txn } = InternalRaftRequest.decode(data);
  assert.ok(header?.username === '' && header.authRevision === 0);
  if (txn === undefined) return describe(header.id, put ?? assert.fail('no put'), []);
  assert.ok(txn.success.length === 1 && txn.failure.length <= 1 && txn.failure.every((one) => one.requestRange));
  const guard = txn.compare.map((one) => [
    one.key.toHex(),
    one.modRevision,
    one.target,
    one.result,
    one.rangeEnd.length,
  ]);
  return describe(header.id, txn.success[0]?.requestPut ?? assert.fail('no put'), guard);
}

const options = { lease: 300n, prevKv: true, ignoreValue: true, ignoreLease: true };
const guarded = {
  compare: [compare('g', { target: CompareTarget.MOD, modRevision: 300 })],
  success: [putOp('k', 'v')],
};
const requests: [string, Request][] = [
  [
    'a put with all options',
    { put: PutRequest.create({ key: latin1ToBytes('k'), value: latin1ToBytes('v'), ...options }) },
  ],
  ['a put without a value', { put: PutRequest.create({ key: latin1ToBytes('k') }) }],
  ['a put with a long value', { put: PutRequest.create({ key: latin1ToBytes('k'), value: new Uint8Array(200) }) }],
  ['a guarded put', { txn: TxnRequest.create(guarded) }],
  ['a guarded put with a range on failure', { txn: TxnRequest.create({ ...guarded, failure: [rangeOp('')] }) }],
];

test('the decoder reads each put and each guarded put that members encode, with any id', () => {
  for (const [name, request] of requests) {
    for (let bits = 1n; bits <= 64n; bits++) {
      const data = entryOf(request, (1n << bits) - 1n);
      assert.equal(readFast(data), readWithCodec(data), `${name}, an id of ${bits} bits`);
    }
  }
});

test('the decoder accepts a changed entry only if the codec reads the same request', () => {
  const bytes = [0, 1, 2, 0x08, 0x0a, 0x10, 0x12, 0x18, 0x1a, 0x20, 0x28, 0x30, 0x38, 0x80];
  for (const [name, request] of requests.toSpliced(2, 1)) {
    const intact = [...entryOf(request, 300n)];
    for (const [at, byte] of intact.entries()) {
      const changed = [...bytes, byte - 1, byte + 1, byte + 2].map((other) => intact.with(at, other));
      for (const numbers of [
        ...changed,
        intact.slice(0, at),
        intact.toSpliced(at, 1),
        intact.toSpliced(at + 1, 0, 0),
      ]) {
        const data = Uint8Array.from(numbers);
        let fast: string | undefined;
        try {
          fast = readFast(data);
        } catch (error) {
          assert.ok(error instanceof DecodeError, name);
          assert.throws(() => InternalRaftRequest.decode(data), DecodeError, name);
        }
        if (fast !== undefined) assert.equal(fast, readWithCodec(data), data.toHex());
      }
    }
  }
});

test('the decoder leaves repeated fields, incomplete fields and overlong numbers to the codec', () => {
  const entries = [
    '22 06 0a016b 0a016c a206 02 0801',
    '22 04 0a016b 20 a206 02 0801',
    '22 04 0a81006b a206 02 0801',
    '22 03 0a016b a206 0c 08 ffffffffffffffffffff01',
    '22 03 0a016b a206 02 0881',
    '22 03 0a016b a206 04 0801 1801',
  ];
  for (const hex of entries) assert.equal(readFast(Buffer.from(hex.replaceAll(' ', ''), 'hex')), undefined, hex);
});

test('a short length has at most four bytes, and no more than it needs', () => {
  const lengths = {
    '00': 0,
    '7f': 127,
    '8001': 128,
    ffffff7f: 2 ** 28 - 1,
    '': -1,
    '80': -1,
    '8000': -1,
    '8080808001': -1,
  };
  for (const [hex, length] of Object.entries(lengths))
    assert.equal(readShortLength(Buffer.from(`ff${hex}`, 'hex'), 1), length, hex);
});

test('the decoder leaves an entry to the codec if any of its messages has a new field', () => {
  // The field 15 has the value 1.
  const unknown = Uint8Array.of(0x78, 0x01);
  const put = PutRequest.create({ key: latin1ToBytes('k') });
  const [guard, operation] = [guarded.compare[0] ?? assert.fail(), putOp('k', 'v')];
  const changed: [string, Request][] = [
    ['in a put', { put: { ...put, unknown } }],
    ['in a compare', { txn: TxnRequest.create({ ...guarded, compare: [{ ...guard, unknown }] }) }],
    ['in an operation', { txn: TxnRequest.create({ ...guarded, success: [{ ...operation, unknown }] }) }],
    [
      'in the put of an operation',
      { txn: TxnRequest.create({ ...guarded, success: [{ ...operation, requestPut: { ...put, unknown } }] }) },
    ],
    ['in a transaction', { txn: { ...TxnRequest.create(guarded), unknown } }],
  ];
  for (const [name, request] of changed) assert.equal(readFast(entryOf(request, 1n)), undefined, name);
  const header = { ...RequestHeader.create({ id: 1n }), unknown };
  assert.equal(readFast(InternalRaftRequest.encode(InternalRaftRequest.create({ put, header }))), undefined);
});
