import assert from 'node:assert/strict';
import { test } from 'node:test';
import { explain, type FailureKind, GatewayError, isOutcomeUnknown, noResponse } from './errors.ts';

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
    [14, 'etcdserver: request timed out, possibly due to previous leader failure', 'timeout'],
    [14, 'etcdserver: server stopped', 'unavailable'],
    [14, 'etcdserver: unhealthy cluster', 'unsafeChange'],
    [2, 'etcdserver: re-configuration failed due to not enough started members', 'unsafeChange'],
    [3, 'etcdserver: key is not provided', 'other'],
  ];
  for (const [code, message, kind] of cases) {
    const error = new GatewayError(message, code);
    assert.equal(error.kind, kind, message);
    assert.notEqual(explain(error), '');
  }
});

test('the outcome of a write is unknown unless the error proves a refusal', () => {
  const cases: readonly (readonly [code: number, message: string, isUnknown: boolean])[] = [
    [14, 'etcdserver: request timed out', true],
    [14, 'etcdserver: leader changed', true],
    [14, 'etcdserver: server stopped', true],
    [14, 'error reading from server: EOF', true],
    [1, 'context canceled', true],
    [2, 'raft: stopped', true],
    [8, 'etcdserver: the request was applied, but its response is too large for this member', true],
    [14, 'etcdserver: no leader', false],
    [14, 'etcdserver: unhealthy cluster', false],
    [2, 'etcdserver: too many requests', false],
    [7, 'etcdserver: permission denied', false],
    [8, 'grpc: received message larger than max (3000000 vs. 2097152)', false],
  ];
  for (const [code, message, isUnknown] of cases)
    assert.equal(isOutcomeUnknown(new GatewayError(message, code)), isUnknown, message);
  assert.ok(isOutcomeUnknown(noResponse()));
});
