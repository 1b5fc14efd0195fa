import assert from 'node:assert/strict';
import { test } from 'node:test';
import { double, ManualClock } from '@quorate/base/testing';
import { ClusterView } from '@quorate/doctor';
import { all, type Changes, codes, examine, textOf } from '@quorate/doctor/testing';
import type { HttpPage } from '../../metrics.ts';
import type { ReaderDeps } from './prober.ts';
import { readStoredData } from './stored-data.ts';

const latin1 = 'caf\udce9';
const loginErrors: Record<string, string> = { root: 'ErrGRPCAuthFailed', cert: 'PasswordForNoPasswordUser' };

async function read(changes: Changes, { triesLogins = true, callMs = 0, pages = {} as Record<string, HttpPage> } = {}) {
  const clock = new ManualClock();
  const calls: string[] = [];
  const call = async (_: string, method: { name: string }, { role, name }: { role?: string; name?: string }) => {
    calls.push(`${method.name} ${role ?? name ?? ''}`.trim());
    clock.advance(callMs);
    if (method.name !== 'Authenticate')
      return { users: ['root', 'cert', 'open', latin1], roles: ['a', 'b', latin1], perm: [] };
    const symbol = loginErrors[name ?? ''];
    return symbol === undefined ? { token: 't' } : { problem: 'refused', symbol };
  };
  const readPage = async (_: string, path: string) =>
    pages[path.split(/[/?]/).filter(Boolean)[path.includes('auth') ? 2 : 1] ?? ''] ?? { status: 404 };
  const deps = double<ReaderDeps>({ clock, prober: { call, readPage, timeoutMs: 5_000 } });
  const responders = all({ version: '3.4.44', authRevision: 9, ...changes });
  const stored = await readStoredData(deps, new ClusterView(responders, []), triesLogins);
  const diagnosis = examine(responders, { stored, isMoveRequested: true });
  return { calls, codes: codes(diagnosis), text: textOf(diagnosis) };
}

test('the doctor sends no name that is not UTF-8, and finds the user with an empty password', async () => {
  const { calls, text } = await read({});
  assert.deepEqual(calls, [
    'UserList',
    'RoleList',
    'RoleGet a',
    'RoleGet b',
    'Authenticate root',
    'Authenticate cert',
    'Authenticate open',
  ]);
  assert.match(text, /empty password as open\..*Skipped users: the grants of "caf\\xe9": the name is not UTF-8/s);
});

test('logins are tried only on request and only at etcd 3.4, and a cluster without users gets no calls', async () => {
  assert.equal((await read({}, { triesLogins: false })).calls.length, 4);
  assert.equal((await read({ version: '3.5.37' })).calls.length, 4);
  assert.deepEqual((await read({ authRevision: 1 })).calls, []);
});

test('the checks of roles and passwords end at the timeout', async () => {
  const { text } = await read({}, { callMs: 5_000 });
  assert.match(text, /Skipped users: empty passwords: the check needs more than 5s/);
  assert.match(text, /Skipped users: the grants of b: the check needs more than 5s/);
});

test('keys, users and roles of the v2 API count, but empty directories and the role root do not', async () => {
  const page = (body: object): HttpPage => ({ status: 200, text: JSON.stringify(body) });
  const folder = (...nodes: object[]) => ({ dir: true, nodes });
  const empty = {
    keys: page({ node: folder({ key: '/d', dir: true }) }),
    users: page({ users: null }),
    roles: page({ roles: [{ role: 'root' }] }),
  };
  const textFor = async (pages: Record<string, HttpPage>) =>
    (await read({ authRevision: 1 }, { pages: { ...empty, ...pages } })).text;
  assert.match(await textFor({}), /NOTE v2-api/);
  assert.match(await textFor({ keys: page({ node: folder(folder({ key: '/d/k' })) }) }), /has 1 key\..*key "\/d\/k"/s);
  assert.match(await textFor({ users: page({ users: [{ user: 'u' }] }) }), /has 1 user\./);
  assert.match(await textFor({ keys: { status: 200, text: undefined } }), /has many keys\./);
  const denied = { status: 401, text: '' };
  assert.match(await textFor({ keys: denied }), /may have keys.*curl .*--user root .*--username=root rm /s);
  assert.match(await textFor({ users: denied, roles: denied }), /NOTE v2-api.*users and roles/s);
  const withKey = await textFor({ keys: page({ node: folder({ key: '/k' }) }), users: denied, roles: denied });
  assert.match(withKey, /has 1 key\..*--username=root rm /s);
  assert.match(await textFor({ keys: { status: 500, text: '' } }), /Skipped v2-keys: .*HTTP status 500/);
  assert.match(await textFor({ keys: { status: 200, text: '<html>' } }), /Skipped v2-keys: .*another format/);
  assert.match(
    await textFor({ keys: { status: 404, text: '' } }),
    /Skipped v2-keys: the v2 API is off, but the store may/,
  );
  assert.doesNotMatch((await read({ version: '3.6.18' }, { pages: empty })).text, /v2/);
});
