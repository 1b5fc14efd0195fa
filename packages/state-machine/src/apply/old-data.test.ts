import assert from 'node:assert/strict';
import { test } from 'node:test';
import { authpb, encodeByteText, etcdserverpb, varintLength, writeVarint } from '@quorate/api';
import { concatBytes, latin1ToBytes } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { BucketId, createMemoryBackend } from '@quorate/storage';
import { AuthMachine } from '../auth/testing/auth-machine.ts';
import { leaseKey, leaseTtlSecondsMax } from '../lease/lessor.ts';
import { putOp, TestMachine } from './testing/test-machine.ts';

const clock = new NodeClock();
const key = latin1ToBytes;
const bytes = (hex: string) => Uint8Array.from(Buffer.from(hex.replaceAll(' ', ''), 'hex'));

/** Opens a database with one user for each name. The user has a role of the same name with these ranges. */
async function openWith(grants: Readonly<Record<string, readonly (readonly [string, string])[]>>) {
  const backend = createMemoryBackend({ clock });
  backend.put(BucketId.auth, key('authEnabled'), bytes('01'));
  for (const [text, ranges] of Object.entries(grants)) {
    const name = encodeByteText(text);
    const permType = authpb.PermissionType.READWRITE;
    const keyPermission = ranges.map(([start, end]) => ({ permType, key: key(start), rangeEnd: key(end) }));
    backend.put(BucketId.authRoles, name, authpb.Role.encode({ name, keyPermission }));
    backend.put(BucketId.authUsers, name, authpb.User.encode(authpb.User.create({ name, roles: [text] })));
  }
  const machine = await TestMachine.open(clock, { backend });
  return { machine, auth: new AuthMachine(machine) };
}

test('a stored grant with an empty key or an empty range permits nothing', async () => {
  const invalid = [
    ['', '\0'],
    ['', 'z'],
    ['', ''],
    ['y', 'd'],
    ['m', 'm'],
  ] as const;
  const { machine, auth } = await openWith({ al: [...invalid, ['a', 'c']] });
  auth.as('al');
  for (const denied of ['\0', 'd', 'm', 'y']) assert.equal(machine.put(denied, 'v'), 'ErrGRPCPermissionDenied');
  assert.equal(machine.delete('\0', '\0'), 'ErrGRPCPermissionDenied');
  assert.equal(typeof machine.put('b', 'v'), 'object');
  assert.deepEqual(machine.auth.permissions.writableBy('al'), [{ start: key('a'), end: key('c') }]);
  auth.as('root');
  machine.auth.records.setEnabled(false);
  assert.equal(auth.run("revoke al '' \\0"), 'ok');
});

test('users whose names differ only in bytes that are not UTF-8 keep their own permissions', async () => {
  const { machine, auth } = await openWith({ 'j\udcfc': [['a', '']], 'j\udcfd': [['b', '']], 'j\ufffd': [['c', '']] });
  for (const [name, own] of [
    ['j\udcfc', 'a'],
    ['j\udcfd', 'b'],
    ['j\ufffd', 'c'],
  ] as const) {
    auth.as(name);
    assert.deepEqual(
      [...'abc'].filter((one) => typeof machine.put(one, 'v') === 'object'),
      [own],
      JSON.stringify(name),
    );
  }
  machine.auth.records.setEnabled(false);
  auth.setUp('user-delete j\udcfc');
  assert.equal(machine.backend.get(BucketId.authUsers, bytes('6afc')), undefined);
  assert.equal(auth.run('user-list'), 'j\ufffd j\udcfd');
});

test('the permission for an empty range follows the order of the grants in the cluster version', async () => {
  const { machine, auth } = await openWith({
    al: [
      ['e', 'g'],
      ['b', 'f'],
      ['b', 'e'],
    ],
  });
  auth.as('al');
  const isPermitted = (version: string) => {
    machine.clusterVersion = version;
    return typeof machine.delete('e', 'a') === 'object';
  };
  // These are the results of etcd's interval trees.
  assert.deepEqual(['3.6.0', '3.7.0'].map(isPermitted), [false, true]);
});

test('a stored lease with a TTL above the limit, or with a negative id, is loaded', async () => {
  const backend = createMemoryBackend({ clock });
  backend.put(BucketId.lease, leaseKey(1n), bytes('0801 10ffffffffffffffff7f'));
  backend.put(BucketId.lease, leaseKey(-1n), bytes('08ffffffffffffffffff01 1005'));
  const { lessor } = await TestMachine.open(clock, { backend });
  assert.deepEqual([lessor.get(1n)?.ttlSeconds, lessor.get(-1n)?.ttlSeconds], [leaseTtlSecondsMax, 5]);
});

test('a key whose lease is missing from the database can be changed and deleted', async () => {
  const first = await TestMachine.open(clock);
  first.grant(1n);
  for (const name of ['a', 'b']) first.put(name, 'v', { lease: 1n });
  first.backend.delete(BucketId.lease, leaseKey(1n));
  await first.backend.commit();
  const machine = await TestMachine.open(clock, { backend: first.backend });
  assert.deepEqual([typeof machine.put('a', 'new'), typeof machine.delete('b')], ['object', 'object']);
  assert.equal(machine.store.get(key('b')), undefined);
});

test('a hashed password must be padded standard base64, as in etcd', async () => {
  const auth = new AuthMachine(await TestMachine.open(clock)).setUp('user-add al');
  for (const hash of ['YQ', 'a-_a', 'YQ=a']) assert.equal(auth.run(`passwd al ${hash}`), 'PasswordForNoPasswordUser');
  for (const hash of ['YQ==', 'YQ\n==']) assert.equal(auth.run(`passwd al ${hash}`), 'ok');
});

/** Encodes an entry of the user al whose put is in this many nested transactions. */
function deepEntry(depth: number, name: string, authRevision: number): Uint8Array {
  const put = etcdserverpb.RequestOp.encode(putOp(name));
  const prefixes: Uint8Array[] = [];
  let length = put.length;
  // The tags are those of `success` and `request_txn`, and at last that of `txn` in the entry.
  for (let level = 2 * depth + 1; level >= 0; level--) {
    const prefix = new Uint8Array(1 + varintLength(length));
    prefix[0] = level === 0 ? 0x32 : level % 2 === 1 ? 0x12 : 0x22;
    length += writeVarint(length, prefix, 1);
    prefixes.push(prefix);
  }
  const { InternalRaftRequest } = etcdserverpb;
  const header = InternalRaftRequest.encode(
    InternalRaftRequest.create({ header: { id: 9n, username: 'al', authRevision } }),
  );
  return concatBytes([...prefixes.reverse(), put, header]);
}

test('a transaction that is nested deeper than the call stack is checked and applied', async () => {
  const { machine } = await openWith({ al: [['a', '']] });
  machine.clusterVersion = '3.5.0';
  const apply = (name: string) => machine.applyBytes(deepEntry(12_000, name, machine.auth.revision), 9n).kind;
  assert.deepEqual([apply('b'), machine.divergences.length], ['error', 1]);
  assert.equal(apply('a'), 'txn');
  assert.notEqual(machine.store.get(key('a')), undefined);
});

test('a request of the v2 store with an index above 2^53 is skipped', async () => {
  const machine = await TestMachine.open(clock);
  assert.equal(machine.applyBytes(bytes('0805 1203505554 1a042f312f6b 38ffffffffffffffffff01'), 5n).kind, 'done');
});
