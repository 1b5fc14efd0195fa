import assert from 'node:assert/strict';
import { beforeEach, describe, test } from 'node:test';
import { utf8FromBytes } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import type { PeerClient } from '../peer-client.ts';
import type { HandlerResponse } from '../peer-http.ts';
import { encodeRenewResponse, encodeTimeToLiveResponse } from '../protocol/lease-codec.ts';
import { FakeNetwork } from '../testing/fake-network.ts';
import { makePeerClient } from './http-peer-client.ts';

const url = 'http://a:1';
let clock: ManualClock;
let network: FakeNetwork;
let client: PeerClient;

beforeEach(() => {
  clock = new ManualClock();
  network = new FakeNetwork(clock);
  network.handlers.set(url, { handle: () => assert.fail('the network answers') });
  client = makePeerClient({ clock, dialer: network });
});

function respondWith(status: number, body: string | Uint8Array, headers: Record<string, string> = {}): void {
  const whole: HandlerResponse = { kind: 'whole', status, headers, body };
  network.respondWith = () => whole;
}

/** Advances the time until the promise has settled. */
async function outcome<Value>(promise: Promise<Value>): Promise<Value> {
  promise.catch(() => {});
  await clock.advanceAsync(10_000);
  assert.equal(clock.timerCount, 0);
  return promise;
}

describe('the client of other members', () => {
  test('gets the members and the id of their cluster', async () => {
    respondWith(200, '[{"id":14627081221937520288,"peerURLs":["http://a:1"],"name":"a"}]\n', {
      'X-Etcd-Cluster-Id': 'c1',
    });
    const { clusterId, members } = await outcome(client.members(url, 1000));
    assert.equal(clusterId, 0xc1n);
    assert.deepEqual(
      members.map(({ id, name }) => [id, name]),
      [[14_627_081_221_937_520_288n, 'a']],
    );
    for (const [name, status, body, headers] of [
      ['no cluster id', 200, '[]', {}],
      ['a body that is no JSON', 200, 'x', { 'X-Etcd-Cluster-Id': 'c1' }],
      ['a member that is no object', 200, '[5]', { 'X-Etcd-Cluster-Id': 'c1' }],
      ['an error status', 500, '[]', { 'X-Etcd-Cluster-Id': 'c1' }],
    ] as const) {
      respondWith(status, body, headers);
      await assert.rejects(outcome(client.members(url, 1000)), { code: 'peer/bad-answer' }, name);
    }
  });

  test('rejects if a member is unreachable or does not respond in time', async () => {
    network.down.add(url);
    await assert.rejects(outcome(client.version(url, 1000)), { code: 'peer/unreachable' });
    network.down.clear();
    network.hangs = () => true;
    const startedMs = clock.nowMs();
    let rejectedAtMs = 0;
    const version = client.version(url, 1000).catch((error: unknown) => {
      rejectedAtMs = clock.nowMs();
      throw error;
    });
    await assert.rejects(outcome(version), { code: 'peer/unreachable' });
    assert.equal(rejectedAtMs - startedMs, 1000);
  });

  test('gets the state of downgrades, which etcd 3.4 does not support', async () => {
    for (const [status, body, expected] of [
      [200, 'true', true],
      [200, 'false', false],
      [404, '404 page not found\n', false],
    ] as const) {
      respondWith(status, body);
      assert.equal(await outcome(client.isDowngradeEnabled(url, 1000)), expected, body);
    }
    for (const [status, body] of [
      [200, 'maybe'],
      [500, 'failed linearized read: x\n'],
    ] as const) {
      respondWith(status, body);
      await assert.rejects(outcome(client.isDowngradeEnabled(url, 1000)), { code: 'peer/bad-answer' }, body);
    }
  });

  test('promotes members', async () => {
    const notReady = 'etcdserver: can only promote a learner member which is in sync with leader\n';
    for (const [status, body, kind] of [
      [200, '[]\n', 'promoted'],
      [404, 'membership: ID not found\n', 'not-found'],
      [408, '', 'timeout'],
      [412, notReady, 'not-ready'],
      [412, 'membership: can only promote a learner member\n', 'not-learner'],
      [412, 'other\n', 'retry'],
      [500, '{"message":"Internal Server Error"}', 'retry'],
    ] as const) {
      respondWith(status, body);
      assert.equal((await outcome(client.promote(url, 5n, 't.1', 1000))).kind, kind, `${status} ${body}`);
    }
    const { method, path, headers } = network.requests[0] ?? assert.fail();
    assert.deepEqual([method, path, headers], ['POST', '/members/promote/5', { Authorization: 't.1' }]);
    await outcome(client.promote(url, 5n, '', 1000));
    assert.deepEqual(network.requests.at(-1)?.headers, {});
  });

  test('gets a hash with a GET that has a body, and rejects with the error text of the member', async () => {
    respondWith(200, '{"header":{"revision":2},"hash":3305255506,"compact_revision":-1}');
    assert.equal((await outcome(client.hashKeys(url, 2, 0xc1n, 1000))).hash, 3_305_255_506);
    const request = network.requests[0] ?? assert.fail();
    assert.equal(request.method, 'GET');
    assert.equal(utf8FromBytes(request.body ?? assert.fail()), '{"revision":2}');
    assert.deepEqual(request.headers, { 'Content-Type': 'application/json', 'X-Etcd-Cluster-Id': 'c1' });
    respondWith(400, 'mvcc: required revision has been compacted\n');
    await assert.rejects(outcome(client.hashKeys(url, 2, 0xc1n, 1000)), {
      code: 'peer/refused',
      message: 'mvcc: required revision has been compacted',
    });
  });

  test('renews leases and gets their time to live', async () => {
    respondWith(404, '404 page not found\n');
    assert.equal((await outcome(client.renewLease(url, 5n, 1000))).kind, 'retry');
    respondWith(200, encodeRenewResponse(5n, 60));
    assert.deepEqual(await outcome(client.renewLease(url, 5n, 1000)), { kind: 'found', lease: 60 });
    await assert.rejects(outcome(client.renewLease(url, 6n, 1000)), { code: 'peer/bad-answer' });
    respondWith(200, encodeTimeToLiveResponse(5n, { ttlSeconds: 3, grantedTtlSeconds: 60, keys: [] }));
    const found = await outcome(client.leaseTimeToLive(url, 5n, true, 1000));
    assert.deepEqual(found, { kind: 'found', lease: { ttlSeconds: 3, grantedTtlSeconds: 60, keys: [] } });
    respondWith(200, '');
    await assert.rejects(outcome(client.leaseTimeToLive(url, 5n, true, 1000)), { code: 'peer/bad-answer' });
    respondWith(404, 'lease not found\n');
    assert.deepEqual(await outcome(client.renewLease(url, 5n, 1000)), { kind: 'not-found' });
    for (const [status, text] of [
      [404, '404 page not found'],
      [400, 'not a primary lessor'],
      [408, 'waiting for node to catch up its applied index has timed out'],
    ] as const) {
      respondWith(status, `${text}\n`);
      const reason = `status ${status}: ${text}`;
      assert.deepEqual(await outcome(client.leaseTimeToLive(url, 5n, false, 1000)), { kind: 'retry', reason }, text);
    }
  });
});
