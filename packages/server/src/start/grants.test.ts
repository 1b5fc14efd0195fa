import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startQuorate } from './start-quorate.ts';

test('a grant that would leave a wider permission fails, and works after a revocation', async () => {
  await using member = await startQuorate({ inMemory: true });
  const { auth } = member.client();
  await auth.addRole('app');
  for (const keys of ['/app', { prefix: '/app' }]) await auth.grantPermission('app', 'readWrite', keys);
  await auth.grantPermission('app', 'read', '/app');
  await assert.rejects(auth.grantPermission('app', 'read', { prefix: '/app' }), { symbol: 'GrantHasNoEffect' });
  await auth.revokePermission('app', { prefix: '/app' });
  await auth.grantPermission('app', 'read', { prefix: '/app' });
});
