import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { History } from '@quorate/api';
import { type EndpointFacts, settledHistory } from '@quorate/doctor';
import { separateClusters, twoHistories } from './separate-clusters.ts';

const member = (id: bigint, host = `host${id}`, peerHost = host) => ({
  id,
  name: `m${id}`,
  peerUrls: [`http://${peerHost}:2380`],
  clientUrls: [`http://${host}:2379`],
});
const three = [member(1n), member(2n), member(3n)];

/** Without changes, the endpoint is a member of etcd in a cluster of three members. */
const at = (id: bigint, history: History = {}, changes: Partial<EndpointFacts> = {}): EndpointFacts => ({
  endpoint: `host${id}:2379`,
  history: settledHistory({ clusterId: 'c', ...history }),
  memberId: id,
  members: three,
  ...changes,
});
const alone = (id: bigint, history: History) => at(id, history, { members: [member(id)] });
const atThird = (history: History) => at(9n, history, { endpoint: 'host3:2379', members: [member(9n, 'host3')] });

const fromFile = { fromRevision: 57, revision: 1e9 };
const fromC = { ...fromFile, clusterId: 'c' };
const quorate = { instance: 'a', descent: [] };
const restored = { clusterId: 'd', instance: 'b', descent: [fromC] };
const local = [member(1n), member(2n, 'localhost', 'host2')];
const proxy = { memberId: undefined, members: [member(0n, 'host7')] };

const cases: Record<string, readonly ['fails' | 'warns' | 'passes', ...EndpointFacts[]]> = {
  'one cluster id with two instances': ['fails', at(1n, quorate), at(2n), at(3n, { instance: 'b' })],
  'another cluster at the address of a member': ['fails', at(1n), at(2n), atThird({ clusterId: 'd' })],
  'another cluster at the loopback addresses of a member': [
    'fails',
    at(1n, {}, { members: local }),
    at(9n, { clusterId: 'd' }, { endpoint: 'localhost:2379', members: [member(9n, 'localhost', 'host2')] }),
  ],
  'etcd, and a cluster that was restored from it': ['fails', at(1n), alone(7n, restored)],
  'Quorate, and a cluster that was restored from it twice': [
    'fails',
    alone(7n, { ...restored, descent: [{ ...fromC, instance: 'a' }, fromFile] }),
    at(1n, quorate),
  ],
  'unrelated clusters of etcd': ['warns', at(1n), alone(7n, { clusterId: 'd' })],
  'single members of etcd that began with equal flags': ['warns', alone(1n, {}), alone(7n, {})],
  'an unrelated cluster that was restored from a file': [
    'warns',
    at(1n, quorate),
    alone(7n, { ...restored, descent: [fromFile] }),
  ],
  'a cluster that was restored from another instance with the same cluster id': [
    'warns',
    at(1n, quorate),
    alone(7n, { ...restored, descent: [{ ...fromC, instance: 'e' }] }),
  ],
  'an unrelated cluster on the machine of the user, and a member that advertises localhost': [
    'warns',
    at(1n, {}, { members: local }),
    at(9n, { clusterId: 'd' }, { endpoint: 'localhost:2379', members: [member(9n, 'localhost')] }),
  ],
  'a member that responds at another address than it advertises': [
    'warns',
    at(3n, {}, { endpoint: 'tunnel:1' }),
    atThird({ clusterId: 'd' }),
  ],
  'a proxy that advertises the address of another cluster': ['warns', at(8n, {}, proxy), alone(7n, { clusterId: 'd' })],
  'a member that joins a restored cluster': ['passes', at(1n, restored), at(2n, { clusterId: 'd', descent: [] })],
  'a member that has the instance id, but not yet the database': [
    'passes',
    at(1n, restored),
    at(2n, { ...restored, descent: [] }),
  ],
  'a restored cluster with a member of etcd': ['passes', at(1n, restored), at(2n, { clusterId: 'd' })],
  'an upgrade from etcd': ['passes', at(1n), at(2n, { descent: [] }), at(3n, quorate)],
  'a member that has not yet seen a new member': ['passes', alone(1n, quorate), at(2n, quorate)],
  'an endpoint that tells the user nothing': [
    'passes',
    at(1n, restored),
    at(2n, { clusterId: undefined }, { memberId: undefined, members: [] }),
  ],
};

for (const [name, [expected, ...endpoints]] of Object.entries(cases))
  test(`endpoint health ${expected} for ${name}`, () => {
    for (const all of [endpoints, endpoints.toReversed()])
      assert.equal(twoHistories(all) ? 'fails' : separateClusters(all) ? 'warns' : 'passes', expected);
  });

test('the messages name only the endpoints whose side is certain', () => {
  const all = [at(1n, quorate), at(2n), at(3n, { instance: 'b' }), alone(7n, { clusterId: 'd' })];
  assert.match(twoHistories(all) ?? '', /^\(host1:2379\) and \(host3:2379\) have different histories/);
  assert.match(separateClusters(all) ?? '', /^\(host1:2379\), \(host3:2379\) and \(host7:2379\) are 3 separate/);
});
