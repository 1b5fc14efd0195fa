import assert from 'node:assert/strict';
import { test } from 'node:test';
import { explain, type FailureKind, GatewayError } from './errors.ts';

test('errors of the cluster are explained by their kind', () => {
  const cases: readonly (readonly [code: number, message: string, kind: FailureKind])[] = [
    [3, 'etcdserver: user name is empty', 'login'],
    [16, 'etcdserver: invalid auth token', 'login'],
    [3, 'etcdserver: revision of auth store is old', 'login'],
    [3, 'etcdserver: authentication failed, invalid user ID or password', 'wrongPassword'],
    [7, 'etcdserver: permission denied', 'permission'],
    [2, 'CommonName of client sending a request against gateway will be ignored', 'certificateName'],
    [11, 'etcdserver: mvcc: required revision has been compacted', 'compacted'],
    [8, 'etcdserver: mvcc: database space exceeded', 'noSpace'],
    [14, 'etcdserver: no leader', 'noLeader'],
    [14, 'etcdserver: request timed out, possibly due to previous leader failure', 'noLeader'],
    [14, 'connection refused', 'unreachable'],
    [3, 'etcdserver: key is not provided', 'other'],
  ];
  for (const [code, message, kind] of cases) {
    const error = new GatewayError(message, code);
    assert.equal(error.kind, kind, message);
    assert.notEqual(explain(error), '');
  }
});
