import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb, membershippb } from '@quorate/api';
import { InvariantError, latin1FromBytes, latin1ToBytes, SplitBytes, silentLogger, utf8ToBytes } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { createMemoryBackend } from '@quorate/storage';
import { bytesOf } from '../mvcc/index.ts';
import { autopilotIdentity } from './autopilot-identity.ts';
import { TestMachine } from './testing/test-machine.ts';
import type { ApplyResult } from './types.ts';

const clock = new NodeClock();
const { InternalRaftRequest, PutRequest, Request, RequestHeader } = etcdserverpb;

function putEntry(
  id: bigint,
  init: Partial<etcdserverpb.PutRequest>,
  header: Partial<etcdserverpb.RequestHeader> = {},
) {
  const put = PutRequest.create({ key: latin1ToBytes('k'), value: latin1ToBytes('v'), ...init });
  return InternalRaftRequest.encode(
    InternalRaftRequest.create({ header: RequestHeader.create({ id, ...header }), put }),
  );
}

/** Leaves out the reference to the store. */
function responseOf(result: ApplyResult | undefined) {
  return result?.kind === 'put' ? { ...result, previous: result.previous && bytesOf(result.previous.field) } : result;
}

test('a put has the same effect whether the fast path or the generated codec decodes its entry', async () => {
  const ids = [1n, 127n, 128n, 0xffff_ffffn, 0x1_0000_0000n, 0x8123_4567_89ab_cdefn, 0xffff_ffff_ffff_ffffn];
  const inits: [string, Partial<etcdserverpb.PutRequest>][] = [
    ['a plain put', {}],
    ['an empty value', { value: latin1ToBytes('') }],
    ['a long key and a large value', { key: latin1ToBytes('x'.repeat(300)), value: latin1ToBytes('y'.repeat(70_000)) }],
    ['a lease', { lease: 5n }],
    ['a lease and a large value', { lease: 5n, value: latin1ToBytes('y'.repeat(70_000)) }],
    ['ignoreLease and a large value', { ignoreLease: true, value: latin1ToBytes('z'.repeat(70_000)) }],
    ['a negative lease and prevKv', { lease: -5n, prevKv: true }],
    ['prevKv and ignoreLease', { prevKv: true, ignoreLease: true }],
    ['ignoreValue and prevKv', { value: latin1ToBytes(''), ignoreValue: true, prevKv: true }],
  ];
  const machines = await Promise.all([TestMachine.open(clock), TestMachine.open(clock)]);
  for (const machine of machines) for (const lease of [5n, -5n]) machine.grant(lease);
  for (const id of ids) {
    for (const [name, init] of inits) {
      const byHand = machines[0]?.applyBytes(putEntry(id, init), id);
      // An entry whose header has a user name is decoded by the generated codec.
      const byCodec = machines[1]?.applyBytes(putEntry(id, init, { username: 'u' }), id);
      assert.deepEqual(responseOf(byHand), responseOf(byCodec), `${name}, id ${id}`);
    }
  }
  const [first, second] = machines.map((machine) => {
    const records: string[] = [];
    machine.backend.rangeRevisions(0, 0, 1e9, (main, sub, tombstone, value) => {
      records.push(`${main} ${sub} ${tombstone} ${latin1FromBytes(value)}`);
      return true;
    });
    return records;
  });
  assert.deepEqual(first, second);
});

test('a long value stays in its entry, unless that would keep much other memory', async (t) => {
  const machine = await TestMachine.open(clock);
  const { mock } = t.mock.method(machine.backend, 'putRevision');
  const entry = putEntry(1n, { value: new Uint8Array(50_000) }).slice();
  const batch = new Uint8Array(2 * entry.length);
  batch.set(entry);
  machine.applyBytes(entry, 1n);
  machine.applyBytes(batch.subarray(0, entry.length), 1n);
  const [shared, copied] = mock.calls.map((call) => call.arguments[3]);
  assert.ok(shared instanceof SplitBytes && shared.body.buffer === entry.buffer);
  assert.ok(copied instanceof Uint8Array && copied.buffer !== batch.buffer);
});

test('a put in an unusual but valid encoding is applied', async () => {
  const machine = await TestMachine.open(clock);
  const header = [0xa2, 6, 2, 8, 9];
  const forms: number[][] = [
    // The fields of the put are in another order.
    [0x22, 6, 0x12, 1, 118, 0x0a, 1, 97, ...header],
    // The header comes first.
    [...header, 0x22, 3, 0x0a, 1, 98],
    // A flag is encoded although it is false.
    [0x22, 5, 0x0a, 1, 99, 0x20, 0, ...header],
    // The key occurs twice, and the last one counts.
    [0x22, 6, 0x0a, 1, 97, 0x0a, 1, 100, ...header],
    // The lengths are encoded in more bytes than necessary.
    [0x22, 0x84, 0, 0x0a, 0x81, 0, 101, ...header],
  ];
  for (const form of forms) machine.applyBytes(Uint8Array.from(form), 9n);
  const range = machine.range({ key: latin1ToBytes('\0'), rangeEnd: latin1ToBytes('\0') });
  assert.ok(typeof range !== 'string');
  assert.deepEqual(range.kvs.map((kv) => latin1FromBytes(kv.key)).join(''), 'abcde');
});

test('entries that the backend already contains are not applied again', async () => {
  const backend = createMemoryBackend({ clock });
  const entries = Array.from({ length: 9 }, (_, i) => ({ index: i + 1, term: 2, data: putEntry(BigInt(i + 1), {}) }));
  entries.splice(4, 0, { index: 5, term: 3, data: new Uint8Array(0) });
  for (let i = 5; i < entries.length; i++) (entries[i] as { index: number }).index = i + 1;
  const first = await TestMachine.open(clock, { backend });
  for (const entry of entries.slice(0, 6)) first.applier.apply(entry);
  assert.deepEqual([backend.consistentIndex, backend.consistentTerm, first.store.currentRevision], [6, 2, 6]);
  const again = await TestMachine.open(clock, { backend });
  again.applier.appliedIndex = 0;
  const resultIds: number[] = [];
  for (const entry of entries) {
    const applied = again.applier.apply(entry);
    if (applied === undefined) continue;
    assert.equal(applied.result.kind, 'put');
    resultIds.push(applied.idLow);
  }
  assert.deepEqual(resultIds, [6, 7, 8, 9]);
  assert.deepEqual([again.applier.appliedIndex, again.store.currentRevision], [10, 10]);
  assert.throws(() => again.applier.advance(12, 3), InvariantError);
});

test('requests of the v2 store change the membership', async () => {
  const machine = await TestMachine.open(clock);
  const send = (init: Partial<etcdserverpb.Request>) =>
    machine.applyBytes(Request.encode(Request.create({ id: 77n, method: 'PUT', ...init })), 77n);
  send({
    path: '/0/members/8211f1d0f64f3269/attributes',
    val: '{"name":"n1","clientURLs":["http://a:1","http://b:2"]}',
  });
  send({ path: '/0/version', val: '3.4.0' });
  const other = send({ path: '/0/other', val: '1' });
  assert.equal(other.kind, 'done');
  const clusterVersionSet = membershippb.ClusterVersionSetRequest.create({ ver: '3.6.0' });
  machine.applyBytes(InternalRaftRequest.encode(InternalRaftRequest.create({ id: 3n, clusterVersionSet })), 3n);
  assert.deepEqual(machine.membership, [
    'attributes 8211f1d0f64f3269 n1 http://a:1,http://b:2',
    'version 3.4.0',
    'version 3.6.0',
  ]);
  assert.deepEqual(machine.membershipIndexes, [1, 2, 3]);
});

test('a v2 key causes a warning, also if etcd 3.5 has counted its entry as applied', async (t) => {
  const warn = t.mock.method(silentLogger, 'warn');
  const { applier } = await TestMachine.open(clock);
  const entries = ['/0/version', '/1/a'].map((path, i) => {
    return { index: i + 1, term: 1, data: Request.encode(Request.create({ method: 'PUT', path, val: '3.5.0' })) };
  });
  for (const entry of entries) applier.apply(entry);
  applier.appliedIndex = 0;
  for (const entry of entries) applier.apply(entry);
  assert.deepEqual(
    warn.mock.calls.map((call) => call.arguments[1]?.path),
    ['/1/a', '/1/a'],
  );
});

test('an auth request returns a result, and an unknown request stops the member', async () => {
  const machine = await TestMachine.open(clock);
  const enable = InternalRaftRequest.create({ id: 5n, authEnable: etcdserverpb.AuthEnableRequest.create() });
  assert.deepEqual(machine.applyBytes(InternalRaftRequest.encode(enable), 5n), {
    kind: 'error',
    symbol: 'ErrGRPCRootUserNotExist',
    revision: 1,
  });
  const unknown = InternalRaftRequest.encode(InternalRaftRequest.create({ id: 6n, unknown: utf8ToBytes('') }));
  assert.throws(() => machine.applyBytes(unknown, 6n), InvariantError);
});

test('the store counts the compactions of clients, also those that come too late, but not those of an autopilot', async () => {
  const machine = await TestMachine.open(clock);
  for (const value of ['1', '2', '3']) machine.put('key', value);
  machine.identity = autopilotIdentity;
  machine.compact(3);
  assert.deepEqual([machine.store.compactRevision, machine.store.clientCompactions], [3, 0]);
  machine.identity = { ...autopilotIdentity, authRevision: 1 };
  for (const revision of [2, 4, 99]) machine.compact(revision);
  assert.equal(machine.store.clientCompactions, 2);
});

test('the attributes of a member are reported as an entry of the membership, and a lease is not', async () => {
  const machine = await TestMachine.open(new NodeClock());
  machine.grant(1n);
  machine.propose({ clusterMemberAttrSet: { memberId: 1n, memberAttributes: { name: 'a', clientUrls: [] } } });
  assert.deepEqual(machine.membershipIndexes, [2]);
});
