import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ErrorSymbol, etcdserverpb } from '@quorate/api';
import { emptyBytes, latin1ToBytes, nextBelow, type Random, SeededRandom } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { compare, deleteOp, putOp, rangeOp, TestMachine, txnOp } from '../apply/testing/test-machine.ts';
import { AttachedKeys } from '../lease/attached-keys.ts';
import { anonymous } from './identity.ts';
import { IntervalUnion } from './interval-union.ts';
import { Permissions } from './permissions.ts';
import { AuthMachine, permissionTypes } from './testing/auth-machine.ts';
import { type NaiveGrant, NaivePermissions } from './testing/naive-permissions.ts';

const clock = new NodeClock();
const bytes = latin1ToBytes;
const denied = 'ErrGRPCPermissionDenied' satisfies ErrorSymbol;

/** Creates the user root, and the user alice with a role that has these grants. */
async function withAlice(...grants: string[]): Promise<AuthMachine> {
  const auth = new AuthMachine(await TestMachine.open(clock));
  auth.setUp('user-add root', 'user-grant root root', 'user-add alice', 'role-add r', 'user-grant alice r');
  auth.setUp(...grants.map((grant) => `grant r ${grant}`), 'enable');
  return auth.as('alice');
}

function symbol(result: unknown): ErrorSymbol | 'ok' {
  return typeof result === 'string' ? (result as ErrorSymbol) : 'ok';
}

test('GHSA-rfx7-8w68-q57q: the permission check covers nested transactions at any depth and in both branches', async () => {
  const { machine } = await withAlice('readwrite a c');
  const inner = (operation: etcdserverpb.RequestOp) => [txnOp({ failure: [txnOp({ success: [operation] })] })];
  for (const operation of [putOp('z'), rangeOp('z'), deleteOp('z'), rangeOp('a', { rangeEnd: bytes('d') })]) {
    assert.equal(symbol(machine.txn({ success: inner(operation) })), denied);
    assert.equal(symbol(machine.txn({ failure: inner(operation) })), denied);
  }
  assert.equal(symbol(machine.txn({ success: [txnOp({ compare: [compare('z', {})] })] })), denied);
  assert.equal(symbol(machine.txn({ success: inner(putOp('b')) })), 'ok');
});

test('GHSA-xg4h-6gfc-h4m8: a grant for one key does not permit a range from this key without an end', async () => {
  const { permissions, revision } = (await withAlice('read foo')).machine.auth;
  const alice = { username: 'alice', authRevision: revision };
  const open = bytes('\0');
  assert.equal(permissions.checkRange(alice, bytes('foo'), emptyBytes), undefined);
  assert.equal(permissions.checkRange(alice, bytes('foo'), open), denied);
  assert.equal(permissions.checkRange(alice, bytes('\0'), open), denied);
});

test('GHSA-q8m4-xhhv-38mg: an unauthenticated request is rejected while auth is enabled', async () => {
  const auth = await withAlice('readwrite a c');
  const { machine } = auth.as('');
  machine.identity = anonymous;
  assert.equal(machine.auth.permissions.checkAdmin(anonymous), 'ErrGRPCUserEmpty');
  assert.equal(machine.put('a', 'v'), 'ErrGRPCUserEmpty');
  assert.equal(machine.delete('a'), 'ErrGRPCUserEmpty');
  assert.equal(symbol(machine.txn({ success: [putOp('a')] })), 'ErrGRPCUserEmpty');
  for (const line of ['user-list', 'role-list', 'disable', 'user-add x', 'grant r read a']) {
    assert.equal(auth.run(line), 'ErrGRPCUserEmpty', line);
  }
});

test('a put with a lease needs write permission for the keys of the lease, and one with prevKv needs read permission', async () => {
  const auth = await withAlice('readwrite a c', 'write w');
  const { machine } = auth.as('root');
  machine.grant(1n);
  machine.put('z', 'v', { lease: 1n });
  auth.as('alice');
  const withLease = putOp('a', 'v', { lease: 1n });
  assert.equal(machine.put('a', 'v', { lease: 1n }), denied);
  assert.equal(symbol(machine.txn({ success: [withLease] })), denied);
  assert.equal(symbol(machine.txn({ failure: [txnOp({ success: [withLease] })] })), denied);
  assert.equal(machine.revoke(1n), denied);
  assert.equal(machine.put('w', 'v', { prevKv: true }), denied);
  assert.equal(symbol(machine.txn({ success: [putOp('w', 'v', { prevKv: true })] })), denied);
  assert.equal(symbol(machine.put('w', 'v')), 'ok');
  assert.equal(machine.delete('w', '', true), denied);
  auth.as('root');
  assert.equal(symbol(machine.put('a', 'v', { lease: 1n })), 'ok');
  assert.equal(symbol(machine.revoke(1n)), 'ok');
});

test('a lease with several keys needs the permission for each key, but not for the keys between them', async () => {
  const auth = await withAlice('readwrite a c', 'readwrite w');
  const { machine } = auth.as('root');
  const leases = [
    [['a', 'b'], 'ok'],
    [['aa', 'w'], 'ok'],
    [['ab', 'c'], denied],
    [['ac', 'm', 'w'], denied],
  ] as const;
  for (const [i, [keys, expected]] of leases.entries()) {
    const lease = BigInt(i + 1);
    auth.as('root');
    machine.grant(lease);
    for (const key of keys) machine.put(key, 'v', { lease });
    auth.as('alice');
    assert.equal(symbol(machine.revoke(lease)), expected, `${keys}`);
  }
});

test('a request with an old auth revision is rejected, but an administrator may still revoke a lease', async () => {
  const auth = await withAlice('readwrite a c');
  const { machine } = auth;
  machine.identity = { username: 'alice', authRevision: machine.auth.revision - 1 };
  assert.equal(machine.put('a', 'v'), 'ErrGRPCAuthOldRevision');
  assert.equal(machine.delete('a', 'b'), 'ErrGRPCAuthOldRevision');
  auth.as('root').machine.grant(1n);
  machine.put('z', 'v', { lease: 1n });
  machine.identity = { username: 'root', authRevision: 1 };
  assert.equal(machine.put('a', 'v'), 'ErrGRPCAuthOldRevision');
  const deletesKeys = () => machine.auth.permissions.revokesWithOldToken(machine.identity, 1n);
  assert.deepEqual([deletesKeys(), symbol(machine.revoke(1n)), deletesKeys()], [true, 'ok', false]);
});

test('a change of roles changes the permissions of their users at once', async () => {
  const auth = await withAlice('readwrite a');
  const { machine } = auth;
  assert.equal(symbol(machine.put('a', 'v')), 'ok');
  auth.as('root').setUp('revoke r a').as('alice');
  assert.equal(machine.put('a', 'v'), denied);
  auth.as('root').setUp('grant r write a').as('alice');
  assert.equal(symbol(machine.put('a', 'v')), 'ok');
  auth.as('root').setUp('role-delete r').as('alice');
  assert.equal(machine.put('a', 'v'), denied);
  auth.as('root').setUp('user-delete alice').as('alice');
  assert.equal(machine.put('a', 'v'), denied);
});

test('a snapshot changes the permissions of a user at once', async () => {
  const { machine } = await withAlice('write a');
  assert.equal(symbol(machine.put('a', 'v')), 'ok');
  machine.auth.restore((await withAlice('read a')).machine.backend);
  assert.equal(machine.put('a', 'v'), denied);
});

test('root may write all keys, a user the keys of its grants, and an unknown user no key', async () => {
  const { permissions } = (await withAlice('write a c', 'readwrite c e', 'read x')).machine.auth;
  assert.deepEqual(permissions.writableBy('root'), [{ start: emptyBytes, end: undefined }]);
  assert.deepEqual(permissions.writableBy('alice'), [{ start: bytes('a'), end: bytes('e') }]);
  assert.deepEqual(permissions.writableBy('nobody'), []);
  assert.equal(permissions.writableBy('alice'), permissions.writableBy('alice'), 'the grants are merged only once');
});

test('a list of leases needs read permission for the keys of each lease', async () => {
  const { auth, identity } = (await withAlice('read 1', 'write 2')).machine;
  const permissions = new Permissions(auth.records, { attachedTo: (id) => new AttachedKeys([`${id}`]) });
  assert.equal(permissions.checkKeysOfLeases(identity, [1n]), undefined);
  assert.equal(permissions.checkKeysOfLeases(identity, [1n, 2n]), denied);
});

test('many puts of a user on a lease check each key of the lease once', async (t) => {
  const { auth, identity } = (await withAlice('write a z')).machine;
  const keys = new AttachedKeys(Array.from({ length: 100 }, (_, i) => `k${i}`));
  const permissions = new Permissions(auth.records, { attachedTo: () => keys });
  const checks = t.mock.method(IntervalUnion.prototype, 'has');
  const success = Array.from({ length: 10 }, (_, i) => putOp(`a${i}`, 'v', { lease: 1n }));
  for (let i = 0; i < 10; i++)
    assert.equal(permissions.checkTxn(identity, etcdserverpb.TxnRequest.create({ success })), undefined);
  assert.equal(checks.mock.callCount(), keys.size);
  keys.add('z');
  assert.equal(permissions.checkLeaseKeys(identity, 1n, 'write'), denied);
});

test('a token counts as old only before the current auth revision, and only while auth is enabled', async () => {
  const auth = await withAlice();
  const { records, revision } = auth.machine.auth;
  const permissions = new Permissions(records, { attachedTo: () => new AttachedKeys(['k']) });
  const isOld = (authRevision: number) => permissions.revokesWithOldToken({ username: 'root', authRevision }, 1n);
  assert.deepEqual([isOld(revision - 1), isOld(revision)], [true, false]);
  auth.as('root').setUp('disable');
  assert.equal(isOld(revision - 1), false);
});

test('the check of an inverted range follows the order of grants in the current cluster version', async () => {
  // The root of etcd's tree decides. It is the second grant in 3.6, and the grant with the middle end in 3.7.
  const { machine } = await withAlice('read b c', 'read b \\0', 'read b d');
  const results = ['3.6.0', '3.7.0', '3.6.0'].map((version) => {
    machine.clusterVersion = version;
    return machine.auth.permissions.checkRange(machine.identity, bytes('x'), bytes('a'));
  });
  assert.deepEqual(results, [undefined, denied, undefined]);
});

const letters = ['a', 'b', 'c', 'd', 'e'];

/** Creates random requests over five keys, with nested transactions. */
class RequestMaker {
  private readonly random: Random;

  constructor(random: Random) {
    this.random = random;
  }

  below(bound: number): number {
    return nextBelow(this.random, bound);
  }

  key(): string {
    return letters[this.below(letters.length)] as string;
  }

  /** Returns a random range end for the key: none, a later key, or `\0`. */
  endOf(key: string): string {
    const form = this.below(10);
    if (form < 5) return '';
    const later = letters.filter((letter) => letter > key);
    return form < 9 && later.length > 0 ? (later[this.below(later.length)] as string) : '\0';
  }

  operation(depth: number): etcdserverpb.RequestOp {
    const key = this.key();
    const end = this.endOf(key);
    switch (this.below(depth > 0 ? 5 : 3)) {
      case 0:
        return rangeOp(key, { rangeEnd: bytes(end) });
      case 1:
        return putOp(key, 'v', { prevKv: this.below(4) === 0, lease: BigInt(this.below(3)) });
      case 2:
        return deleteOp(key, end);
      default:
        return txnOp(this.txn(depth - 1));
    }
  }

  txn(depth: number): etcdserverpb.TxnRequest {
    const several = <T>(make: () => T) => Array.from({ length: this.below(3) }, make);
    const compares = several(() => {
      const key = this.key();
      return compare(key, { rangeEnd: bytes(this.endOf(key)) });
    });
    const operations = () => several(() => this.operation(depth));
    return etcdserverpb.TxnRequest.create({ compare: compares, success: operations(), failure: operations() });
  }
}

async function compareWithReference(seed: number): Promise<void> {
  const make = new RequestMaker(new SeededRandom(seed));
  const auth = new AuthMachine(await TestMachine.open(clock));
  auth.setUp('user-add root', 'user-grant root root', 'user-add u');
  const { machine } = auth;
  const grants: NaiveGrant[] = [];
  for (const role of ['r1', 'r2', 'r3'].slice(0, 1 + make.below(3))) {
    auth.setUp(`role-add ${role}`, `user-grant u ${role}`);
    const ranges = new Set<string>();
    for (let i = make.below(4); i >= 0; i--) {
      const key = make.key();
      const rangeEnd = make.endOf(key);
      // A second grant for the same range would replace the first.
      if (ranges.has(key + rangeEnd)) continue;
      ranges.add(key + rangeEnd);
      const type = Object.keys(permissionTypes)[make.below(3)] as keyof typeof permissionTypes;
      grants.push({ reads: type !== 'write', writes: type !== 'read', key, rangeEnd });
      auth.setUp(`grant ${role} ${type} ${key} ${rangeEnd === '' ? "''" : rangeEnd}`);
    }
  }
  for (const lease of [1n, 2n]) {
    machine.grant(lease);
    machine.put(make.key(), 'v', { lease });
  }
  auth.setUp('enable');
  const naive = new NaivePermissions(letters, grants, (lease) => machine.lessor.keysOf(lease));
  const identity = { username: 'u', authRevision: machine.auth.revision };
  for (let i = 0; i < 60; i++) {
    const request = make.txn(3);
    const expected = naive.allowsTxn(request) ? undefined : denied;
    const text = () =>
      `seed ${seed}, request ${i}: ${JSON.stringify({ request, grants }, (_, value) => (typeof value === 'bigint' ? `${value}` : value))}`;
    assert.equal(machine.auth.permissions.checkTxn(identity, request), expected, text());
  }
}

test('the permission check of random nested transactions agrees with a reference model that uses sets of keys', async () => {
  const rounds = Number(process.env.QUORATE_ROUNDS ?? 1) * 20;
  const first = Number(process.env.QUORATE_SEED ?? 1);
  for (let seed = first; seed < first + rounds; seed++) await compareWithReference(seed);
});

test('the permissions of a role do not depend on the order in which they are granted', async () => {
  const lines = ['read c e', 'read a c', 'write b', 'readwrite x \\0'];
  const shown = new Set<string>();
  for (const order of [lines, [...lines].reverse()])
    shown.add((await withAlice(...order)).as('root').run('role-get r'));
  assert.equal(shown.size, 1);
});
