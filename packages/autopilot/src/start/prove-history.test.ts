import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Instance } from '@quorate/storage';
import { membersOfOwnHistory, objectToReplacement } from './prove-history.ts';
import type { MemberPeer } from './survey.ts';

const own = { clusterId: 7n, instance: { origin: 'founded', id: 'a' } } as const;
const peer = (clusterId: bigint, instance?: Instance): MemberPeer => ({
  kind: 'member',
  url: 'u',
  clusterId,
  members: [],
  status: undefined,
  instance,
});
const [ownEtcd, otherEtcd] = [peer(7n), peer(8n)];

test('a member ignores other instances and clusters only if it finds its own instance', () => {
  const same = peer(7n, own.instance);
  const others = [peer(7n, { origin: 'founded', id: 'b' }), ownEtcd, otherEtcd];
  assert.deepEqual(membersOfOwnHistory(own, [same, ...others]), [same, ownEtcd]);
  assert.deepEqual(membersOfOwnHistory(own, others), others);
});

test('members without an instance id may replace damaged files only if all have the cluster id of the files', () => {
  const damage = { kind: 'unusable', text: '' } as const;
  assert.equal(objectToReplacement(own, damage, [ownEtcd]), undefined);
  assert.match(objectToReplacement(own, damage, [ownEtcd, otherEtcd]) ?? '', /a cluster with another id/);
});
