import assert from 'node:assert/strict';
import { test } from 'node:test';
import { authpb, etcdserverpb, type Init, type Method, services } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import type { UnaryCall } from '@quorate/transport';
import { malformed, ScriptedCall } from '../testing/scripted-call.ts';
import { AuditLog } from './audit-log.ts';
import { textOf } from './request-keys.ts';
import { subjectOf } from './request-subject.ts';

const { Auth, Cluster, KV, Lease, Maintenance } = services;
const encode = <Q>({ request }: Method<Q, unknown>, fields: Init<Q>) => request.encode(request.create(fields));
const subject = <Q>(method: Method<Q, unknown>, fields: Init<Q>) => subjectOf(method.path, encode(method, fields));

test('a line names what a request is about, with names for enums and hexadecimal ids, and never a password', () => {
  const perm = authpb.Permission.create({ permType: 1, key: utf8ToBytes('a'), rangeEnd: Uint8Array.of(0xff) });
  const table: [name: string, actual: unknown, expected: unknown][] = [
    [
      'a user with a password',
      subject(Auth.methods.UserAdd, { name: 'al', password: 'secret', hashedPassword: 'secret' }),
      { name: 'al' },
    ],
    ['a grant without a permission', subject(Auth.methods.RoleGrantPermission, { name: 'r' }), { name: 'r' }],
    [
      'a grant with a binary range end',
      subject(Auth.methods.RoleGrantPermission, { name: 'r', perm }),
      { name: 'r', perm: { permType: 'WRITE', key: 'a', range_end: 'base64:/w==' } },
    ],
    [
      'a member with two URLs',
      subject(Cluster.methods.MemberAdd, { peerUrls: ['a', 'b'], isLearner: true }),
      { peerURLs: 'a,b', isLearner: true },
    ],
    [
      'an unknown alarm type',
      subject(Maintenance.methods.Alarm, { action: 1, memberId: 255n, alarm: 9 }),
      { action: 'ACTIVATE', memberID: 'ff', alarm: 9 },
    ],
    ['a lease', subject(Lease.methods.LeaseGrant, { id: 16n, ttl: 5 }), { TTL: 5, ID: '10' }],
    ['a compaction', subject(KV.methods.Compact, { revision: 3, physical: true }), { revision: 3 }],
    ['a request without fields', subject(Auth.methods.AuthEnable, {}), undefined],
    ['a put', subject(KV.methods.Put, { key: utf8ToBytes('a') }), undefined],
    ['a malformed request', subjectOf(Auth.methods.UserAdd.path, malformed), undefined],
  ];
  for (const [name, actual, expected] of table) assert.deepEqual(actual, expected, name);
  assert.ok(String(subject(Auth.methods.RoleAdd, { name: 'r'.repeat(5000) })?.name).length <= 1025);
});

test('a key is cut after 1,024 bytes, and never within a character', () => {
  const cut = (length: number, rest: string) =>
    textOf(utf8ToBytes('k'.repeat(length) + rest)).replace(/^k+/, ({ length }) => `${length}`);
  assert.deepEqual([cut(1024, ''), cut(1024, 'x'), cut(1020, '😀x')], ['1024', '1024…', '1020😀…']);
  assert.deepEqual([cut(1021, '😀'), cut(1022, '😀'), cut(1023, 'é')], ['1021…', '1022…', '1023…']);
  assert.equal(atob(textOf(new Uint8Array(2000).fill(0x80)).slice('base64:'.length, -1)).length, 1021);
});

test('a line has the notes of the handler, a verified certificate, and the user that was known first', () => {
  const lineOf = (users: string[], verified: boolean) => {
    const clock = new ManualClock();
    let line = '';
    const write = (text: string) => {
      line = text;
    };
    const log = new AuditLog({ clock, write, userOf: () => users.shift() ?? '' });
    const certificate = { commonName: 'cn', verified, alternativeNames: [], serialNumber: '' };
    const call = new ScriptedCall(KV.methods.Put, { peer: { address: 'client:1', secure: true, certificate } });
    const handle = (observed: UnaryCall) => {
      clock.advance(1.5);
      observed.note?.({ succeeded: true });
      observed.replyChunks([]);
    };
    clock.advance(1000);
    log.unary(handle)(
      call,
      encode(KV.methods.Put, etcdserverpb.PutRequest.create({ key: utf8ToBytes('a'), lease: 26n })),
    );
    const { user, certificate: name, took_ms, succeeded, keys, error } = JSON.parse(line);
    assert.deepEqual([took_ms, succeeded, keys, error], [1.5, true, [{ key: 'a', lease: '1a' }], undefined]);
    return [user, name];
  };
  assert.deepEqual(
    [lineOf(['al', ''], true), lineOf(['', 'al'], false)],
    [
      ['al', 'cn'],
      ['al', undefined],
    ],
  );
});
