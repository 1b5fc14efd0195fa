import assert from 'node:assert/strict';
import { test } from 'node:test';
import { authpb, type ErrorSymbol, etcdserverpb, GrpcStatus, hasDifference, type Init, services } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { AlarmStore, AuthStore, anonymous, type Identity } from '@quorate/state-machine';
import { createMemoryBackend } from '@quorate/storage';
import type { PendingRead } from '../replica/member-replica.ts';
import { RequestField } from '../replica/proposals.ts';
import { recordingLogger, ScriptedCall } from '../services/testing/scripted-call.ts';
import { CompatibilityCheck } from './compatibility-check.ts';

const { InternalRaftRequest, RequestOp, PutRequest, TxnRequest, AlarmAction, AlarmType } = etcdserverpb;
const { NOSPACE, CORRUPT } = AlarmType;
type Name = keyof typeof RequestField;
/** A request as its field in an entry, and its content. */
type Request = readonly [Name, object];

/** The decoder gives this text for bytes that are not UTF-8. */
const invalid = 'x\udcff';
const key = utf8ToBytes('a');
const grantOf = (permType: authpb.PermissionType): Request => [
  'authRoleGrantPermission',
  { name: 'al', perm: authpb.Permission.create({ permType, key }) },
];
const putOp = (lease: bigint) => RequestOp.create({ requestPut: PutRequest.create({ key, lease }) });
const put: Request = ['put', { key }];
const addRole: Request = ['authRoleAdd', { name: 'new' }];
const alarmOf = (action: number, alarm: number): Request => ['alarm', { action, alarm, memberId: 1n }];

function codecOf(name: Name) {
  return InternalRaftRequest.fields.find((field) => field.key === name)?.message?.() ?? assert.fail(name);
}

/** Creates the gate of a member whose peers are Quorate and this release of etcd. The user al may write the key a. */
function setUp(release: string, { hasAuth = false, alarm = 0 } = {}) {
  const clock = new ManualClock();
  const backend = createMemoryBackend({ clock });
  const auth = new AuthStore({ backend, leases: { attachedTo: () => undefined } });
  const alarms = new AlarmStore(backend);
  const state = { version: release.replace(/\d+$/, '0') as string | undefined, index: 0, polls: 0 };
  const apply = ([name, fields]: Request) =>
    auth.apply(InternalRaftRequest.create({ [name]: codecOf(name).create(fields) }), anonymous, ++state.index);
  for (const name of ['root', 'al']) {
    apply(['authUserAdd', { name, hashedPassword: 'AAAA', options: { noPassword: false } }]);
    apply(['authRoleAdd', { name }]);
    apply(['authUserGrantRole', { user: name, role: name }]);
  }
  apply(grantOf(authpb.PermissionType.READWRITE));
  if (hasAuth) apply(['authEnable', {}]);
  if (alarm !== 0) alarms.activate(1n, alarm as etcdserverpb.AlarmType);
  const reads: PendingRead[] = [];
  const logger = recordingLogger();
  const gate = new CompatibilityCheck({
    ...{ logger, auth, alarms },
    cluster: state,
    reads: { linearizableRead: (read) => void reads.push(read) },
    releases: {
      read: async () => {
        state.polls++;
        return [
          { id: 2n, description: 'm2', has: () => false },
          { id: 3n, description: 'm3', has: (id) => hasDifference(release, id) },
        ];
      },
    },
  });
  const user = (username: string, ahead = 0): Identity => ({ username, authRevision: auth.revision + ahead });
  const begin = ([name, fields]: Request, identity = anonymous, isUpToDate = false) => {
    const call = new ScriptedCall(services.KV.methods.Put);
    const steps: string[] = [];
    const bytes = codecOf(name).encode(codecOf(name).create(fields));
    const proposal = { call, field: RequestField[name], bytes, identity, isUpToDate };
    gate.pass(
      proposal,
      () => steps.push('proposed'),
      () => steps.push('repeated'),
    );
    return { call, steps };
  };
  /** Returns what the gate does with a request. */
  const decide = async (...args: Parameters<typeof begin>) => {
    const { call, steps } = begin(...args);
    await clock.settleAsync();
    if (reads.splice(0).length > 0) steps.push('catches up');
    return [...steps, ...(call.status === 'open' ? [] : [call.status])].join();
  };
  return { clock, gate, state, reads, logger, apply, user, begin, decide };
}

test('the gate inspects requests about users always, and beside old releases those with a user or during an alarm', () => {
  const inspected = (release: string, alarm = 0) => {
    const { gate, user } = setUp(release, { alarm });
    const cases = {
      put: gate.inspects(RequestField.put, undefined),
      'put of a user': gate.inspects(RequestField.put, user('al')),
      'put of an invalid name': gate.inspects(RequestField.put, user(invalid)),
      alarm: gate.inspects(RequestField.alarm, undefined),
      auth: gate.inspects(RequestField.authEnable, undefined),
    };
    return Object.entries(cases).flatMap(([name, isInspected]) => (isInspected ? [name] : []));
  };
  const old = ['put of a user', 'put of an invalid name', 'alarm', 'auth'];
  assert.deepEqual(inspected('3.7.1', NOSPACE), ['put of an invalid name', 'auth']);
  assert.deepEqual(inspected('3.6.0'), old);
  for (const alarm of [NOSPACE, CORRUPT]) assert.deepEqual(inspected('3.6.0', alarm), ['put', ...old]);
});

test('the gate follows the cluster version, and expects old releases until there is one', () => {
  const { gate, state } = setUp('3.7.1');
  const admits = [undefined, '3.6.0', '3.7.0', '3.7.0', '3.6.0'].map((version) => {
    state.version = version;
    return gate.admitsOldReleases;
  });
  assert.deepEqual(admits, [true, true, false, false, true]);
});

test('a member catches up first if an entry that it lacks could change the verdict, and otherwise proposes at once', async () => {
  const leased = (fields: Init<etcdserverpb.TxnRequest>): Request => ['txn', fields];
  const inSuccess = leased({ success: [putOp(0n), putOp(7n)] });
  const read = RequestOp.create({ requestRange: etcdserverpb.RangeRequest.create({ key }) });
  const nested = leased({ failure: [RequestOp.create({ requestTxn: TxnRequest.create({ failure: [putOp(7n)] }) })] });
  const [withAuth, withAlarm] = [{ hasAuth: true }, { alarm: NOSPACE }];
  const remove: Request = ['deleteRange', { key }];
  const table: [string, object, Request, user: string, ahead: number, waits: boolean][] = [
    ['3.7.1', {}, addRole, '', 0, false],
    ['3.7.1', {}, ['authRoleGrantPermission', { name: 'root', perm: authpb.Permission.create({ key }) }], '', 0, true],
    ['3.7.1', withAuth, addRole, 'root', 0, true],
    ['3.7.1', withAuth, ['authUserList', {}], 'root', 0, false],
    ['3.7.1', withAuth, put, 'al', 1, false],
    ['3.7.1', withAuth, inSuccess, 'al', 0, false],
    ['3.6.0', {}, addRole, '', 0, true],
    ['3.6.0', {}, inSuccess, 'al', 1, false],
    ['3.6.0', withAlarm, remove, '', 0, false],
    ['3.5.0', withAlarm, remove, '', 0, true],
    ['3.5.0', {}, remove, '', 0, false],
    ['3.6.0', withAuth, put, 'al', 0, false],
    ['3.6.0', withAuth, put, 'al', 1, true],
    ['3.6.0', withAuth, leased({ success: [read, putOp(0n)] }), 'al', 0, false],
    ['3.6.0', withAuth, inSuccess, 'al', 0, true],
    ['3.6.0', withAuth, nested, 'al', 0, true],
    ['3.6.0', withAuth, inSuccess, 'root', 0, false],
  ];
  for (const [row, [release, settings, request, name, ahead, waits]] of table.entries()) {
    const { decide, user } = setUp(release, settings);
    const identity = name === '' ? anonymous : user(name, ahead);
    const verdicts = [await decide(request, identity), await decide(request, identity, true)];
    assert.deepEqual(verdicts, [waits ? 'catches up' : 'proposed', 'proposed'], `row ${row}`);
  }
});

test('a member refuses what the applier would refuse, but only when it is up to date', async () => {
  const unmarshal = 'grpc: error unmarshalling request: string field contains invalid UTF-8';
  const table: [title: string, object, Request, user: string, error: string][] = [
    [
      'a put without permission',
      { hasAuth: true },
      ['put', { key: utf8ToBytes('z') }],
      'al',
      'ErrGRPCPermissionDenied',
    ],
    ['a new role without permission', { hasAuth: true }, addRole, 'al', 'ErrGRPCPermissionDenied'],
    ['a NOSPACE alarm', { alarm: NOSPACE }, put, '', 'ErrGRPCNoSpace'],
    ['a CORRUPT alarm', { alarm: CORRUPT }, put, '', 'ErrGRPCCorrupt'],
    ['an invalid user name', {}, ['authUserGet', { name: invalid }], '', unmarshal],
    ['an invalid role name', {}, ['authUserGrantRole', { user: 'al', role: invalid }], '', unmarshal],
  ];
  for (const [title, settings, request, name, error] of table) {
    const { decide, user } = setUp('3.6.0', settings);
    const identity = name === '' ? anonymous : user(name);
    assert.deepEqual(
      [await decide(request, identity), await decide(request, identity, true)],
      ['catches up', error],
      title,
    );
  }
});

test('a request that would stop another member is refused with its name, and passes beside other releases', async () => {
  const options = { noPassword: false };
  const table: [title: string, Request, user: string, refusedBy: string, acceptedBy: string][] = [
    ['an unknown alarm type', alarmOf(AlarmAction.ACTIVATE, 9), 'root', '3.5.0', '3.4.0'],
    [
      'a new user with an invalid password',
      ['authUserAdd', { name: 'bo', password: invalid, options }],
      'root',
      '3.7.1',
      '3.6.0',
    ],
    [
      'a change to an invalid password',
      ['authUserChangePassword', { name: 'al', password: invalid }],
      'root',
      '3.7.1',
      '3.6.0',
    ],
    ['an invalid role name', ['authRoleGet', { role: invalid }], 'root', '3.7.1', '3.6.0'],
    ['a put by a user with an invalid name', put, invalid, '3.7.1', '3.6.0'],
  ];
  for (const [title, request, name, refusedBy, acceptedBy] of table) {
    const verdictOf = (release: string) => {
      const { decide, user, apply } = setUp(release);
      apply(['authRoleAdd', { name: invalid }]);
      return decide(request, user(name), true);
    };
    assert.match(
      await verdictOf(refusedBy),
      /^etcdserver: the request is not safe for another member: m3 stops on/,
      title,
    );
    assert.equal(await verdictOf(acceptedBy), 'proposed', title);
  }
  const { decide, state } = setUp('3.5.0');
  for (const request of [
    alarmOf(AlarmAction.ACTIVATE, NOSPACE),
    alarmOf(AlarmAction.ACTIVATE, CORRUPT),
    alarmOf(AlarmAction.DEACTIVATE, 9),
  ])
    assert.equal(await decide(request, anonymous, true), 'proposed');
  assert.equal(state.polls, 0);
});

test('the gate asks for releases only if the cluster version admits a difference, and drops a cancelled call', async () => {
  const { clock, gate, state, logger } = setUp('3.5.0');
  const proposed: string[] = [];
  const check = (...differences: Parameters<CompatibilityCheck['unlessAffected']>[1]) => {
    const call = new ScriptedCall(services.KV.methods.Put);
    gate.unlessAffected(call, differences, () => proposed.push(`${differences}`));
    return call;
  };
  check('auth-status');
  assert.deepEqual([proposed.splice(0), state.polls], [['auth-status'], 0]);
  check('invalid-text').cancel();
  const refused = check('invalid-text', 'unknown-alarm');
  await clock.settleAsync();
  assert.deepEqual([proposed, refused.code], [[], GrpcStatus.FailedPrecondition]);
  assert.deepEqual(logger.fields, [{ difference: 'unknown-alarm', members: ['m3'] }]);
});

test('a write survives a change of the leader while its member catches up, but no other failure', () => {
  const { reads, begin } = setUp('3.6.0');
  const ending = (isCancelled: boolean, ...results: (ErrorSymbol | undefined)[]) => {
    const { call, steps } = begin(addRole);
    if (isCancelled) call.cancel();
    for (const result of results) {
      const read = reads.shift() as PendingRead;
      if (result === undefined) read.readable();
      else read.failed(result);
    }
    return [...steps, call.status, reads.length];
  };
  assert.deepEqual(ending(false, 'ErrGRPCLeaderChanged', undefined), ['repeated', 'open', 0]);
  assert.deepEqual(ending(false, 'ErrGRPCTimeout'), ['ErrGRPCTimeout', 0]);
  for (const result of ['ErrGRPCLeaderChanged', undefined] as const)
    assert.deepEqual(ending(true, result), ['cancelled', 0]);
});

test('beside old patches, only the revocation of an administrator gets an auth revision that is never old', () => {
  for (const [release, name, isChanged] of [
    ['3.5.0', 'root', true],
    ['3.5.0', 'al', false],
    ['3.6.0', 'root', false],
  ] as const) {
    const { gate, user } = setUp(release, { hasAuth: true });
    const { username, authRevision } = gate.revokerOf(user(name)) as Identity;
    assert.deepEqual(
      [username, authRevision > 2 ** 32, gate.revokerOf(undefined)],
      [name, isChanged, undefined],
      `${name} beside ${release}`,
    );
  }
});
