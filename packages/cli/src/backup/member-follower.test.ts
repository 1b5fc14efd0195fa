import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '@quorate/base';
import type { Client } from '@quorate/client';
import { MemberFollower } from './member-follower.ts';

interface Cluster {
  readonly clusterId: bigint;
  readonly instance: string;
  urls: readonly string[];
}

const [a, b, c] = ['https://a:2379', 'https://b:2379', 'https://c:2379'] as const;
const clusterOf = (...urls: string[]): Cluster => ({ clusterId: 1n, instance: 'first', urls });

/** The client of the job uses the first endpoint that responds. */
function follow(given: string[], network: Map<string, Cluster>) {
  const dialed = new Set<string>();
  const callAt = (urls: () => readonly string[]) =>
    (async () => {
      const cluster = urls().flatMap((url) => network.get(url) ?? [])[0] ?? assert.fail('no response');
      const members = cluster.urls.map((url) => ({ isLearner: false, clientUrls: [url] }));
      return { header: { clusterId: cluster.clusterId }, instance: cluster.instance, members };
    }) as Client['call'];
  let endpoints: readonly string[] = given;
  const setEndpoints = (urls: readonly string[]) => {
    endpoints = urls;
  };
  const follower = new MemberFollower(
    {
      client: { endpoints, setEndpoints, call: callAt(() => endpoints) },
      connect: (url) => {
        dialed.add(url);
        return { call: callAt(() => [url]), close: async () => {} };
      },
      logger: silentLogger,
    },
    { hasTls: true },
  );
  return { dialed, update: () => follower.update().then(() => endpoints) };
}

test('the job follows a cluster whose machines are all replaced', async () => {
  const cluster = clusterOf(a, b);
  const network = new Map([a, b, c].map((url) => [url, cluster]));
  const { update } = follow([a], network);
  assert.deepEqual(await update(), [a, b]);
  network.delete(a);
  cluster.urls = [c];
  assert.deepEqual(await update(), [a, c]);
});

for (const [name, other] of Object.entries({ another: { clusterId: 2n }, 'a restored': { instance: 'second' } })) {
  test(`the job does not follow to ${name} cluster`, async () => {
    const cluster = clusterOf(a, b, c);
    const stranger = { ...cluster, ...other };
    const network = new Map<string, Cluster>().set(a, cluster).set(b, cluster).set(c, stranger);
    const { update } = follow([a], network);
    assert.deepEqual(await update(), [a, b]);
    network.delete(a);
    network.set(b, stranger);
    assert.deepEqual(await update(), [a]);
  });
}

test('the job does not bypass a load balancer, also if all members advertise it', async () => {
  const balancer = 'https://balancer:2379';
  for (const cluster of [clusterOf(a, b), clusterOf(a, balancer, b, balancer)]) {
    const { update, dialed } = follow([balancer], new Map([balancer, a, b].map((url) => [url, cluster])));
    assert.deepEqual([await update(), dialed.size], [[balancer], 0]);
  }
});

test('the job dials no URL without TLS, and no local address of a remote member', async () => {
  const cluster = clusterOf(a, 'http://b:2379', 'https://localhost:2379', 'https://0.0.0.0:2379', 'unixs://socket:0');
  const { update, dialed } = follow(['a:2379'], new Map([['a:2379', cluster]]));
  assert.deepEqual([await update(), dialed.size], [['a:2379'], 0]);
});
