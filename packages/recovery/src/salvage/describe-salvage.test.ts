import assert from 'node:assert/strict';
import { test } from 'node:test';
import { authpb, leasepb } from '@quorate/api';
import { latin1FromBytes, latin1ToBytes } from '@quorate/base';
import { double, type PartOf } from '@quorate/base/testing';
import { AuthStore, encodeMember, leaseKey } from '@quorate/state-machine';
import { BucketId, createMemoryBackend, encodeRevisionKey, MetaKey, type PlainBucketId } from '@quorate/storage';
import { memberOf, newDeps } from '../testing/member-files.ts';
import { describeSalvage, type SalvageFacts } from './describe-salvage.ts';
import { pairsOf } from './plain-buckets.ts';
import { secureAuth } from './secure-auth.ts';

type Facts = PartOf<Omit<SalvageFacts, 'state'> & Pick<SalvageFacts['state'], 'doubts'>>;

test('each loss of a salvage has one sentence, and a salvage without losses has none', () => {
  const sentencesOf = ({ counts = {}, doubts = {}, auth = {}, ...more }: Facts) => {
    const none = { missing: 0, outdated: 0, unchecked: 0, unconfirmed: 0, 'lost-write': 0, newLeases: 0 };
    const state = { doubts: { lost: [], damagedBuckets: new Set<PlainBucketId>(), skippedRequests: 0, ...doubts } };
    return describeSalvage(
      double({ state, counts: { ...none, ...counts }, auth, end: 'complete', revision: 7, ...more }),
    );
  };
  const buckets = (id: PlainBucketId) => ({ doubts: { damagedBuckets: new Set([id]) } });
  const lost = [
    [1, 1],
    [3, 4],
    [6, 6],
    [8, 8],
    [10, Infinity],
    [20, 20],
  ].map(([first, last]) => ({ first, last }));
  for (const [name, harmless] of [
    ['no loss', {}],
    ['damaged users without authentication', buckets(BucketId.authUsers)],
    ['authentication without damage', { auth: { isEnabled: true } }],
  ] as const)
    assert.deepEqual(sentencesOf(harmless), [], name);
  const rows: readonly (readonly [string, Facts, RegExp])[] = [
    ['an uncertain end', { end: 'uncertain' }, /writes after revision 7 may be lost/],
    ['a lost end', { end: 'lost' }, /^Writes after revision 7 are lost/],
    ['a log that may lack its beginning', { mayLackBeginning: true }, /from the log alone/],
    [
      'five lost ranges',
      { doubts: { lost: lost.slice(0, 5) } },
      /: 1, 3 to 4, 6, 8 and an unknown number from 10 on\./,
    ],
    ['six lost ranges', { doubts: { lost } }, /from 10 on and 1 more range\./],
    ['a missing key', { counts: { missing: 1 } }, /names 1 key that may be missing/],
    ['outdated keys', { counts: { outdated: 2 } }, /^2 keys may have an old value/],
    ['an unchecked key', { counts: { unchecked: 1 } }, /^1 key may have a damaged value/],
    ['an unconfirmed key', { counts: { unconfirmed: 1 } }, /^1 key got a value from a creation/],
    ['a key with a lost write', { counts: { 'lost-write': 1 } }, /^1 key may lack a write/],
    ['a lost lease', { counts: { newLeases: 1 } }, /^Keys need 1 lost lease.* within 3600 s/],
    ['a skipped request', { doubts: { skippedRequests: 1 } }, /skips 1 request/],
    ['inexact keys', { doubts: { hasInexactKeys: true } }, /other versions and revisions/],
    ['a damaged bucket of leases', buckets(BucketId.lease), /^Leases may be lost/],
    [
      'a damaged bucket of roles',
      { ...buckets(BucketId.authRoles), auth: { isEnabled: true } },
      /^Users and roles may be missing/,
    ],
    ['authentication that is switched on', { auth: { isSwitchedOn: true } }, /so it is on now/],
    [
      'a new password',
      { auth: { password: 'secret' } },
      /^The user root gets a new password, which is in the last line of the report.$/,
    ],
    ['a CORRUPT alarm', { hadCorruptAlarm: true }, /CORRUPT/],
    ['no checksums', { lacksChecksums: true }, /^No checksums confirm/],
  ];
  for (const [name, facts, expected] of rows) {
    assert.equal(sentencesOf(facts).length, 1, name);
    assert.match(sentencesOf(facts).join(), expected, name);
  }
});

test('authentication is switched on by the evidence, and root can then log in', () => {
  const outcomeOf = (isEnabled: boolean, roles: string[] | undefined, mayBeOn: boolean, wasEnabled: boolean) => {
    const deps = newDeps();
    const backend = createMemoryBackend(deps);
    const open = () => new AuthStore({ backend, leases: { attachedTo: () => undefined } }).records;
    const [before, name] = [open(), latin1ToBytes('root')];
    before.setEnabled(isEnabled);
    if (roles) before.putUserWithNewPassword('root', authpb.User.create({ name, roles, password: name }));
    const { password, ...flags } = secureAuth(deps, backend, { mayBeOn, wasEnabled });
    const after = open();
    assert.deepEqual(flags, { isEnabled: after.isEnabled, isSwitchedOn: after.isEnabled && !isEnabled });
    if (password === undefined) return after.isEnabled ? 'on' : 'off';
    const root = after.user('root');
    assert.deepEqual([latin1FromBytes(root?.password as Uint8Array), root?.roles], [`#${password}`, ['root']]);
    assert.ok(after.role('root') !== undefined && after.isEnabled);
    return 'new root';
  };
  assert.equal(outcomeOf(false, ['root'], false, false), 'off');
  assert.equal(outcomeOf(false, undefined, false, true), 'off');
  assert.equal(outcomeOf(false, ['root'], false, true), 'on');
  assert.equal(outcomeOf(false, ['root'], true, false), 'on');
  assert.equal(outcomeOf(true, ['root'], true, true), 'on');
  assert.equal(outcomeOf(false, undefined, true, false), 'new root');
  assert.equal(outcomeOf(true, ['other'], false, false), 'new root');
});

test('only the pairs with which a member can start are salvaged', () => {
  const bytes = (value: string | Uint8Array) => (typeof value === 'string' ? latin1ToBytes(value) : value.slice());
  const accepts = (id: PlainBucketId, key: string | Uint8Array, value: string | Uint8Array, isBucket = false) => {
    const tree = { elements: () => [{ key: bytes(key), value: bytes(value), isBucket }] };
    return [...pairsOf(double(tree), id)][0] !== undefined;
  };
  const number = (first: number, second: number) => Uint8Array.of(first, second, 0, 0, 0, 0, 0, 1);
  const lease = (id: bigint) => leasepb.Lease.encode(leasepb.Lease.create({ id })).slice();
  const named = (name: string) => authpb.User.encode(authpb.User.create({ name: bytes(name) })).slice();
  const rows: readonly (readonly [PlainBucketId, string | Uint8Array, ...(string | Uint8Array)[]])[] = [
    [BucketId.auth, 'authEnabled', '\x01', '\x02', '\x01\x00'],
    [BucketId.auth, 'authRevision', number(0, 31), number(0, 32), number(1, 0), '\0\0'],
    [BucketId.authUsers, 'a', named('a'), named('b')],
    [BucketId.authRoles, 'a', named('a'), named('b')],
    [BucketId.cluster, 'clusterVersion', '3.6.0', '3.x'],
    [BucketId.cluster, 'downgrade', '{}', '{'],
    [BucketId.lease, leaseKey(5n).slice(), lease(5n), lease(6n)],
    [BucketId.members, '1', encodeMember(memberOf(1n)), encodeMember(memberOf(2n))],
    [BucketId.meta, MetaKey.finishedCompactRevision, encodeRevisionKey(5, 0, false), number(0, 0)],
  ];
  for (const [id, key, right = '', ...wrong] of rows) {
    assert.ok(accepts(id, key, right) && !accepts(id, key, right, true) && !accepts(id, 'other', right), `${key}`);
    for (const value of wrong) assert.ok(!accepts(id, key, value), `${key}`);
  }
});
