import assert from 'node:assert/strict';
import { test } from 'node:test';
import { services } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import { freePorts } from '@quorate/harness';
import { call, startWithClient } from '../testing/member-client.ts';

test('three members find each other through the registry in a fourth member', async (t) => {
  const { member: registry, client } = await startWithClient(t);
  const endpoint = registry.clientUrls[0] as string;
  const size = { key: utf8ToBytes('/_etcd/registry/t/_config/size'), value: utf8ToBytes('3') };
  await call(client, services.KV.methods.Put, size);
  const ports = await freePorts(4);
  const start = (i: number) =>
    startWithClient(t, {
      peerUrls: [`http://127.0.0.1:${ports[i]}`],
      flags: { name: `m${i}`, 'discovery-token': 't', 'discovery-endpoints': endpoint },
    });
  const members = await Promise.all([start(0), start(1), start(2)]);
  const known = await call(members[0].client, services.Cluster.methods.MemberList, {});
  assert.deepEqual(known.members.map(({ name }) => name).sort(), ['m0', 'm1', 'm2']);
  assert.equal(new Set(members.map(({ member }) => member.clusterId)).size, 1);
  await assert.rejects(start(3), /discovery: cluster is full/);
});
