import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '@quorate/base';
import { RequestField } from '../replica/proposals.ts';
import { enableInitialAuth, type InitialAuthDeps } from './initial-auth.ts';

/** Runs a founder whose proposals fail. @returns the error, and the fields of the proposals */
async function runFounder(changes: Partial<InitialAuthDeps> = {}) {
  const proposed: number[] = [];
  const deps: InitialAuthDeps = {
    logger: silentLogger,
    auth: { isEnabled: false, revision: 1, records: { user: () => undefined, role: () => undefined } as never },
    cluster: { members: [] },
    proposals: {
      propose(field, _request, outcome) {
        assert.equal(proposed.push(field), 1);
        outcome.failed('ErrGRPCNoLeader');
      },
    },
    passwords: { hash: () => assert.fail(), isTooLong: () => false },
    catchUp: async () => undefined,
    memberId: 1n,
    isFounder: true,
    isRestored: () => false,
    hasKeys: () => false,
    rootPassword: async () => 'secret',
    ...changes,
  };
  return [await enableInitialAuth(deps, 'v2'), proposed];
}

test('a step that fails is not proposed again at once', async () => {
  assert.deepEqual(await runFounder(), ['ErrGRPCNoLeader', [RequestField.authUserAdd]]);
});

test('a member that may lack committed entries proposes nothing', async () => {
  assert.deepEqual(await runFounder({ catchUp: async () => 'ErrGRPCTimeout' }), ['ErrGRPCTimeout', []]);
});

test('authentication is enabled when root has its role, and not before', async () => {
  for (const [roles, field] of [
    [[], RequestField.authUserGrantRole],
    [['root'], RequestField.authEnable],
  ] as const) {
    const auth = { isEnabled: false, revision: 3, records: { user: () => ({ roles }), role: () => ({}) } as never };
    assert.deepEqual(await runFounder({ auth }), ['ErrGRPCNoLeader', [field]]);
  }
});
