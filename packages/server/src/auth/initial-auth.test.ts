import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '@quorate/base';
import { enableInitialAuth, type InitialAuthDeps } from './initial-auth.ts';

test('a step that fails is not proposed again at once', async () => {
  let proposals = 0;
  const deps: InitialAuthDeps = {
    logger: silentLogger,
    auth: { isEnabled: false, revision: 1, records: { user: () => undefined, role: () => undefined } as never },
    cluster: { members: [] },
    proposals: {
      propose(_field, _request, outcome) {
        assert.equal(++proposals, 1);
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
  };
  assert.equal(await enableInitialAuth(deps, 'v2'), 'ErrGRPCNoLeader');
});
