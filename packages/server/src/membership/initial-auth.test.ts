import assert from 'node:assert/strict';
import { test } from 'node:test';
import { authpb, etcdserverpb } from '@quorate/api';
import { silentLogger } from '@quorate/base';
import { double } from '@quorate/base/testing';
import { RequestField } from '../replica/proposals.ts';
import { enableInitialAuth, type InitialAuthDeps } from './initial-auth.ts';
import type { EntryForm } from './versions/entry-form.ts';

const { authUserAdd, authRoleAdd, authUserGrantRole, authEnable } = RequestField;
const steps = [authUserAdd, authRoleAdd, authUserGrantRole, authEnable];

/** Returns the state of auth after this number of steps, and of changes by clients. */
function authAfter(count: number, changes = 0): InitialAuthDeps['auth'] {
  const records = {
    user: () => (count > 0 ? { roles: count > 2 ? ['root'] : [] } : undefined),
    role: () => (count > 1 ? {} : undefined),
  };
  return { isEnabled: count > 3, revision: 1 + Math.min(count, 3) + changes, records: double(records) };
}

/** Returns a cluster of three members, of which these have served clients. */
const servedBy = (...ids: bigint[]): InitialAuthDeps['cluster'] => ({
  members: [1n, 2n, 3n].map((id) => ({
    id,
    name: `m${id}`,
    peerUrls: [],
    clientUrls: ids.includes(id) ? ['c'] : [],
    isLearner: false,
  })),
});

interface Scene extends Partial<InitialAuthDeps> {
  readonly form?: EntryForm;
  /** A `late` proposal fails because another member has just taken the same step. */
  readonly fate?: 'applied' | 'late' | 'lost';
}

/** Starts the founder with the id 1. `events` has the fields of its proposals, its warnings and its error. */
async function start({ form = 'v2', fate = 'applied', auth = authAfter(0), ...changes }: Scene = {}) {
  const [events, requests, warnings] = [[] as unknown[], [] as Uint8Array[], [] as unknown[]];
  const deps: InitialAuthDeps = {
    logger: {
      ...silentLogger,
      warn(_message, fields) {
        events.push('warning');
        warnings.push(fields?.['started-members']);
      },
    },
    auth,
    cluster: servedBy(),
    proposals: {
      propose(field, request, outcome) {
        assert.ok(events.push(field) <= steps.length);
        requests.push(request.slice());
        if (fate === 'lost') return outcome.failed('ErrGRPCNoLeader');
        Object.assign(auth, authAfter((steps as readonly number[]).indexOf(field) + 1));
        if (fate === 'late') outcome.failed('ErrGRPCUserAlreadyExist');
        else outcome.applied({ kind: 'auth-done', revision: 1 });
      },
    },
    passwords: { hash: async (text) => ({ hash: `hash of ${text}` }), isTooLong: ({ length }) => length > 72 },
    catchUp: async () => undefined,
    memberId: 1n,
    isFounder: true,
    isRestored: () => false,
    hasKeys: () => false,
    rootPassword: async () => 'secret',
    ...changes,
  };
  const error = await enableInitialAuth(deps, form);
  return { events: error === undefined ? events : [...events, error], requests, warnings };
}

/** Returns a scene in which the member learns of a change only when it catches up. */
function behind(change: Pick<Scene, 'auth' | 'cluster'>): Scene {
  const [auth, cluster] = [authAfter(0), servedBy()];
  const catchUp = async () => {
    Object.assign(auth, change.auth);
    Object.assign(cluster, change.cluster);
    return undefined;
  };
  return { auth, cluster, catchUp };
}

const timesOut: Scene = { catchUp: async () => 'ErrGRPCTimeout' };
const rows: readonly (readonly [string, Scene, readonly unknown[]])[] = [
  ['adds root and its role before it enables authentication', {}, steps],
  ['continues the steps after a restart', { auth: authAfter(2) }, steps.slice(2)],
  ['continues if another member takes each step first', { fate: 'late' }, steps],
  ['does not propose a failed step again at once', { fate: 'lost' }, [authUserAdd, 'ErrGRPCNoLeader']],
  ['proposes nothing while it may lack committed entries', timesOut, ['ErrGRPCTimeout']],
  ['enables authentication although another founder lacks the flag', { cluster: servedBy(2n) }, steps],
  ['does not wait if authentication is enabled', { auth: authAfter(4), catchUp: () => assert.fail() }, []],
  ['stops when it learns that authentication is enabled', behind({ auth: authAfter(4) }), []],
  ['only warns if it has served before', { cluster: servedBy(1n) }, ['warning']],
  ['only warns if it was added later', { ...behind({ cluster: servedBy(2n) }), isFounder: false }, ['warning']],
  ['only warns after a restore', { isRestored: () => true }, ['warning']],
  ['only warns if the cluster has keys before any member has served', { hasKeys: () => true }, ['warning']],
  ['does not warn while it may lack committed entries', { ...timesOut, cluster: servedBy(1n) }, []],
  [
    'does not warn if those entries enable authentication',
    { ...behind({ auth: authAfter(4) }), cluster: servedBy(1n) },
    [],
  ],
];

for (const [name, scene, expected] of rows)
  test(`a member with --initial-auth ${name}`, async () => assert.deepEqual((await start(scene)).events, expected));

test('the warning names the members that have served', async () => {
  assert.deepEqual((await start({ cluster: servedBy(1n, 3n) })).warnings, [['m1', 'm3']]);
});

test('the start of a founder fails if clients of other members have written a key or changed a user', async () => {
  const error = { code: 'config/start', message: /have served clients without authentication/ };
  for (const scene of [{ hasKeys: () => true }, ...[0, 1, 2, 3].map((count) => ({ auth: authAfter(count, 1) }))])
    await assert.rejects(start({ ...scene, cluster: servedBy(2n) }), error);
});

test('the start of a founder fails if the password of root is empty or too long', async () => {
  for (const password of ['', 'x'.repeat(73)])
    await assert.rejects(start({ rootPassword: async () => password }), { code: 'config/start', message: /1 to 72/ });
});

test('the log has the password of root in plain text only for releases that know no hashed passwords', async () => {
  const { AuthUserAddRequest } = etcdserverpb;
  for (const [form, fields] of [
    ['v2', { password: 'secret' }],
    ['v3', { hashedPassword: btoa('hash of secret') }],
  ] as const) {
    const expected = AuthUserAddRequest.create({ name: 'root', options: authpb.UserAddOptions.create(), ...fields });
    assert.deepEqual(AuthUserAddRequest.decode((await start({ form })).requests[0] as Uint8Array), expected);
  }
});
