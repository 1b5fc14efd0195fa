import assert from 'node:assert/strict';
import { test } from 'node:test';
import { noMetrics } from '@quorate/base';
import { RequestField } from '../replica/proposals.ts';
import { revokeLeases } from './leadership.ts';

test('a member revokes expired leases only as the leader, and never forwards the revocations', () => {
  const kinds: number[] = [];
  const proposals = {
    propose: () => assert.fail('the next leader may have renewed the lease'),
    proposeAsLeader: (kind: number) => void kinds.push(kind),
  };
  revokeLeases({ proposals, expired: noMetrics.counter('expired', ''), spans: undefined }, [1n, 2n], undefined);
  assert.deepEqual(kinds, [RequestField.leaseRevoke, RequestField.leaseRevoke]);
});
