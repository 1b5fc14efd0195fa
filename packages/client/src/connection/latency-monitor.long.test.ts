import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FakeCluster, type FakeRequest } from '../testing/fake-cluster.ts';
import { callPolicies } from './caller.ts';

const small = new Uint8Array(1);
const isProbe = ({ path }: FakeRequest) => path.includes('Health');

/** Connects to one of the endpoints, which then delays its responses. */
async function start(delayMs: (request: FakeRequest) => number, endpoints = ['a', 'b', 'c']) {
  const cluster = new FakeCluster(endpoints);
  const used = () => cluster.balancer.current?.endpoint.url;
  /** Sends a write each 100 ms. */
  const write = async (forMs: number, request = small, path = '/a') => {
    for (let ms = 0; ms < forMs; ms += 10) {
      if (ms % 100 === 0) cluster.caller.send(path, request, callPolicies.write).catch(() => {});
      await cluster.clock.advanceAsync(10);
    }
  };
  await write(100);
  const first = used() as string;
  cluster.server(first).delayMs = delayMs;
  return { cluster, used, write, first };
}

test('calls leave a slow endpoint and return, and each write is sent once', async () => {
  const { cluster, used, write, first } = await start(() => 250);
  // The client would repeat these writes if it moved them.
  for (let ms = 4_000; ms < 5_000; ms += 100)
    cluster.clock.setTimer(ms, () => void cluster.caller.send('/a', small, callPolicies.repeatableWrite));
  await write(30_000);
  assert.notEqual(used(), first);
  cluster.server(first).delayMs = undefined;
  await write(30_000);
  assert.equal(used(), first);
  assert.equal(cluster.requests.length, 611);
  assert.equal(cluster.openChannels, 1);
});

test('calls that block open no other connection', async () => {
  const { cluster, write } = await start((request) => (isProbe(request) ? 0 : 3_000));
  await write(20_000);
  assert.equal(cluster.createdChannels, 1);
});

test('a member that is busy with heavy calls of this client does not count as slow', async () => {
  for (const [request, path] of [
    [new Uint8Array(100_000), '/a'],
    [small, '/etcdserverpb.Maintenance/Defragment'],
  ] as const) {
    const { used, write, first } = await start(() => 200);
    for (let i = 0; i < 20; i++) {
      await write(100);
      await write(900, request, path);
    }
    assert.equal(used(), first);
  }
});

test('a single endpoint gets no probes', async () => {
  let probes = 0;
  const { write } = await start(
    (request) => {
      probes += Number(isProbe(request));
      return 50;
    },
    ['a'],
  );
  await write(10_000);
  assert.equal(probes, 0);
});

test('closing the client ends a comparison', async () => {
  const { cluster, write } = await start(() => 100);
  await write(2_000);
  assert.equal(cluster.openChannels, 4);
  cluster.balancer.close();
  assert.equal(cluster.openChannels, 0);
});
