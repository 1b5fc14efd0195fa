import assert from 'node:assert/strict';
import { test } from 'node:test';
import { authpb } from '@quorate/api';
import { latin1ToBytes } from '@quorate/base';
import { leavesWiderPermission } from './role-requests.ts';

const { READ, READWRITE } = authpb.PermissionType;
const permission = (permType: authpb.Permission['permType'], key: string, rangeEnd = '') =>
  authpb.Permission.create({ permType, key: latin1ToBytes(key), rangeEnd: latin1ToBytes(rangeEnd) });

test('a grant leaves a wider permission only if another range with its key comes first', () => {
  const [key, prefix] = [permission(READWRITE, 'a'), permission(READWRITE, 'a', 'b')];
  const lowered = permission(READ, 'a', 'b');
  assert.equal(leavesWiderPermission([key, prefix], lowered), true);
  assert.equal(leavesWiderPermission([prefix, key], lowered), false);
  assert.equal(leavesWiderPermission([key], lowered), false);
  assert.equal(leavesWiderPermission([key, lowered], lowered), false);
  assert.equal(leavesWiderPermission([key, lowered], prefix), false);
});
