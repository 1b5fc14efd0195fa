import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { noMetrics, utf8ToBytes } from '@quorate/base';
import { type LeaderProposals, type Proposals, proposeRequest, RequestField } from '../replica/proposals.ts';
import { put, read, startCluster } from '../testing/local-cluster.ts';
import { revokeLeases } from './leadership.ts';
import type { Member } from './member.ts';

const { LeaseGrantRequest, PutRequest } = etcdserverpb;

test('only the leader revokes an expired lease, because another member may have missed its renewals', async (t) => {
  const { cluster, leader } = await startCluster(t, ['a', 'b', 'c'], ['--election-timeout=500']);
  const id = 7n;
  const grant = LeaseGrantRequest.encode(LeaseGrantRequest.create({ id, ttl: 600 }));
  const attach = PutRequest.encode(PutRequest.create({ key: utf8ToBytes('k'), value: utf8ToBytes('v'), lease: id }));
  assert.equal(await proposeRequest(leader.proposals, RequestField.leaseGrant, grant), undefined);
  assert.equal(await proposeRequest(leader.proposals, RequestField.put, attach), undefined);
  const valueAfterExpiryAt = async (member: Member) => {
    const proposals = member.proposals as Proposals & LeaderProposals;
    revokeLeases({ proposals, expired: noMetrics.counter('expired', ''), spans: undefined }, [id], undefined);
    // This put follows the revocation in the log, if that reaches the log.
    await put(member, 'later', '');
    return read(member, 'k');
  };
  assert.equal(await valueAfterExpiryAt(cluster.follower().member), 'v');
  assert.equal(await valueAfterExpiryAt(leader), undefined);
});
