import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GrpcStatus, type Method, services } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import { double } from '@quorate/base/testing';
import type { Client } from '../client.ts';
import { lost, ScriptedMembers, Status, statusOf, track } from '../testing/scripted-members.ts';

const { Auth, Cluster, Maintenance } = services;
const { Alarm, Defragment, MoveLeader, Snapshot } = Maintenance.methods;
const key = utf8ToBytes('k');
const member = { id: 7n, name: 'n', peerUrls: ['p'], clientUrls: ['c'], isLearner: true };

type Case = [
  call: (client: Client) => Promise<unknown>,
  method: Method<unknown, unknown>,
  request: object,
  response?: object,
  result?: unknown,
];

const cases: Case[] = [
  [({ auth }) => auth.enable(), Auth.methods.AuthEnable, {}],
  [({ auth }) => auth.disable(), Auth.methods.AuthDisable, {}],
  [({ auth }) => auth.addUser('u'), Auth.methods.UserAdd, { name: 'u', options: { noPassword: true } }],
  [({ auth }) => auth.addUser('u', 'p'), Auth.methods.UserAdd, { name: 'u', password: 'p', options: {} }],
  [({ auth }) => auth.deleteUser('u'), Auth.methods.UserDelete, { name: 'u' }],
  [({ auth }) => auth.changePassword('u', 'p'), Auth.methods.UserChangePassword, { name: 'u', password: 'p' }],
  [({ auth }) => auth.grantRole('u', 'r'), Auth.methods.UserGrantRole, { user: 'u', role: 'r' }],
  [({ auth }) => auth.revokeRole('u', 'r'), Auth.methods.UserRevokeRole, { name: 'u', role: 'r' }],
  [({ auth }) => auth.addRole('r'), Auth.methods.RoleAdd, { name: 'r' }],
  [({ auth }) => auth.deleteRole('r'), Auth.methods.RoleDelete, { role: 'r' }],
  [({ auth }) => auth.revokePermission('r', 'k'), Auth.methods.RoleRevokePermission, { role: 'r', key }],
  [
    ({ auth }) => auth.grantPermission('r', 'write', 'k'),
    Auth.methods.RoleGrantPermission,
    { name: 'r', perm: { permType: 1, key, rangeEnd: new Uint8Array(0) } },
  ],
  [
    async ({ auth }) => (await auth.permissionsOf('r')).map(({ access }) => access),
    Auth.methods.RoleGet,
    { role: 'r' },
    { perm: [{ permType: 0 }, { permType: 1 }, { permType: 2 }] },
    ['read', 'write', 'readWrite'],
  ],
  [
    ({ cluster }) => cluster.members(),
    Cluster.methods.MemberList,
    { linearizable: true },
    { members: [member] },
    [member],
  ],
  [({ cluster }) => cluster.members({ serializable: true }), Cluster.methods.MemberList, {}, {}, []],
  [
    ({ cluster }) => cluster.add(['p'], { isLearner: true }),
    Cluster.methods.MemberAdd,
    { peerUrls: ['p'], isLearner: true },
    { member },
    member,
  ],
  [({ cluster }) => cluster.remove(7n), Cluster.methods.MemberRemove, { id: 7n }],
  [({ cluster }) => cluster.update(7n, ['p']), Cluster.methods.MemberUpdate, { id: 7n, peerUrls: ['p'] }],
  [({ cluster }) => cluster.promote(7n), Cluster.methods.MemberPromote, { id: 7n }],
  [
    ({ maintenance }) => maintenance.alarms(),
    Alarm,
    {},
    {
      alarms: [
        { memberId: 7n, alarm: 1 },
        { memberId: 8n, alarm: 2 },
      ],
    },
    [
      { memberId: 7n, alarm: 'NOSPACE' },
      { memberId: 8n, alarm: 'CORRUPT' },
    ],
  ],
  [
    ({ maintenance }) => maintenance.disarm({ memberId: 7n, alarm: 'CORRUPT' }),
    Alarm,
    { action: 2, memberId: 7n, alarm: 2 },
  ],
  [({ maintenance }) => maintenance.defragment(), Defragment, {}],
  [
    ({ maintenance }) => maintenance.downgrade('enable', '3.6'),
    Maintenance.methods.Downgrade,
    { action: 1, version: '3.6' },
    { version: '3.7' },
    '3.7',
  ],
];

test('each call of the administration sends its request, and returns the response', async () => {
  for (const [call, method, request, response = {}, result] of cases) {
    const members = new ScriptedMembers();
    members.handle(method, () => response);
    const [value] = await Promise.all([call(members.client), members.advance()]);
    const sent = members.exchanges.map(({ name, requests }) => [name, [...method.request.encode(requests[0])]]);
    assert.deepEqual(
      sent,
      [[method.name, [...method.request.encode(method.request.create(double(request)))]]],
      String(call),
    );
    assert.deepEqual([value, members.warnings], [result, []], String(call));
  }
});

test('a defragmentation needs no leader, has ten minutes, and is not sent twice', async () => {
  const members = new ScriptedMembers(['a', 'b']);
  members.handle(Defragment, () => lost);
  const call = track(members.client.maintenance.defragment({ endpoint: 'c' }));
  await members.advance();
  const sent = members.of(Defragment).map(({ endpoint, metadata, timeoutMs }) => [endpoint, metadata, timeoutMs]);
  assert.deepEqual([call.state, sent, members.connected], ['UnknownOutcomeError', [['c', {}, 600_000]], []]);
  await assert.rejects(
    // @ts-expect-error An endpoint is a string.
    members.client.maintenance.status({ endpoint: 7 }),
    /endpoint of status must be a string/,
  );
});

test('a transfer of the leadership passes over followers and members that are down, but over no other error', async () => {
  for (const [name, response, state, asked] of [
    ['a leader that accepts', {}, 'resolved', 'bc'],
    ['no leader', statusOf('ErrGRPCNotLeader'), 'UnavailableError', 'bcd'],
    ['a denied request', statusOf('ErrGRPCPermissionDenied'), 'PermissionDeniedError', 'bc'],
  ] as const) {
    const members = new ScriptedMembers([...'abcd']);
    members.down.add('a');
    members.handle(MoveLeader, (_, { endpoint }) => (endpoint === 'c' ? response : statusOf('ErrGRPCNotLeader')));
    const call = track(members.client.maintenance.moveLeader(7n));
    await members.advance(100);
    assert.deepEqual(
      [
        call.state,
        members
          .of(MoveLeader)
          .map(({ endpoint }) => endpoint)
          .join(''),
      ],
      [state, asked],
      name,
    );
  }
});

test('a snapshot that ends before its last byte fails, unless the program has ended it', async () => {
  for (const [name, remainingBytes, isCancelled, state] of [
    ['a complete snapshot', 0, false, 'resolved'],
    ['a stream that ends early', 5, false, 'UnavailableError'],
    ['a snapshot that the program cancels', 5, true, 'resolved'],
  ] as const) {
    const members = new ScriptedMembers();
    members.handle(Snapshot, () => ({ remainingBytes, blob: key, version: '3.7.0' }));
    const snapshot = members.client.maintenance.snapshot();
    const chunks = snapshot[Symbol.asyncIterator]();
    await Promise.all([chunks.next(), members.advance()]);
    assert.deepEqual([snapshot.remainingBytes, snapshot.version], [remainingBytes, '3.7.0'], name);
    const end = track(chunks.next());
    if (isCancelled) track(chunks.return());
    else members.last(Snapshot).respond(new Status(GrpcStatus.OK, ''));
    await members.advance();
    assert.equal(end.state, state, name);
  }
});
