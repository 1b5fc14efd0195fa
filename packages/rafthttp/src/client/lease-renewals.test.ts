import assert from 'node:assert/strict';
import { test } from 'node:test';
import { delay, emptyBytes } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { implementationName } from '../protocol/headers.ts';
import {
  decodeRenewRequest,
  decodeRenewRequests,
  encodeRenewResponse,
  encodeRenewResponses,
} from '../protocol/lease-codec.ts';
import { LeaseRenewals } from './lease-renewals.ts';

const ttlsOf = (ids: readonly bigint[]) =>
  encodeRenewResponses(new Map(ids.map((id) => [id, id === 4n ? 0 : Number(id) * 10])));

/** The leader knows all leases except lease 4, with a TTL of ten times their id. `log` lists the requests. */
function makeRenewals() {
  const clock = new ManualClock();
  const log: string[] = [];
  const leader = { status: 200, delayMs: 0, respond: ttlsOf, inFlight: 0, inFlightMax: 0 };
  const header = () => (leader.status === 404 ? undefined : implementationName);
  const renewals = new LeaseRenewals({
    clock,
    post: async (path, body) => {
      const id = path === '/leases' ? decodeRenewRequest(body) : undefined;
      const ids = id === undefined ? (decodeRenewRequests(body) ?? assert.fail('the request is valid')) : [];
      log.push(`${id ?? `[${ids}]`}`);
      leader.inFlightMax = Math.max(leader.inFlightMax, ++leader.inFlight);
      await delay(clock, leader.delayMs);
      leader.inFlight--;
      if (id !== undefined) return { status: 200, header, body: encodeRenewResponse(id, Number(id) * 10) };
      return { status: leader.status, header, body: leader.respond(ids) };
    },
  });
  const renew = (id: bigint) =>
    renewals.renew(id, 7000).then(
      (result) => (result.kind === 'found' ? result.lease : result.kind),
      ({ code }) => code,
    );
  const renewAll = async (...ids: bigint[]) => {
    const results = Promise.all(ids.map(renew));
    await clock.advanceAsync(60);
    return results;
  };
  return { clock, log, leader, renew, renewAll };
}

test('the renewals of one turn share a batch, and a single renewal is a batch too', async () => {
  const { log, renewAll } = makeRenewals();
  assert.deepEqual(await renewAll(1n, 4n, 3n), [10, 'not-found', 30]);
  assert.deepEqual(await renewAll(5n), [50]);
  assert.deepEqual(log, ['[1,4,3]', '[5]']);
});

test('a slower leader gets fewer requests, and never more than 16 at a time', async () => {
  let requestsBefore = Number.POSITIVE_INFINITY;
  for (const delayMs of [1, 100, 1400, 6900]) {
    const { clock, log, leader, renew } = makeRenewals();
    leader.delayMs = delayMs;
    const results = [];
    for (let i = 0; i < 200; i++) {
      results.push(renew(1n));
      await clock.advanceAsync(40);
    }
    await clock.advanceAsync(14_000);
    assert.deepEqual(new Set(await Promise.all(results)), new Set([10]));
    assert.ok(log.length < requestsBefore && leader.inFlightMax <= 16, `${log.length} requests at ${delayMs} ms`);
    requestsBefore = log.length;
  }
});

test('a request that hangs does not hold the next batch', async () => {
  const { clock, leader, renew, renewAll } = makeRenewals();
  leader.delayMs = 7000;
  void renew(1n);
  await clock.advanceAsync(1);
  leader.delayMs = 0;
  assert.deepEqual(await renewAll(2n), [20]);
});

test('the leases that a response omits get a batch without the later renewals', async () => {
  const { log, leader, renew, renewAll } = makeRenewals();
  leader.respond = () => {
    leader.respond = ttlsOf;
    void renew(5n);
    return ttlsOf([1n]);
  };
  assert.deepEqual(await renewAll(1n, 2n, 3n), [10, 20, 30]);
  assert.deepEqual(log.sort(), ['[1,2,3]', '[2,3]', '[5]']);
});

test('the member forgets which leases are slow when there are too many', async () => {
  for (const [count, batches] of [
    [1, 2],
    [80_000, 1],
  ] as const) {
    const { clock, log, leader, renew, renewAll } = makeRenewals();
    leader.respond = () => ttlsOf([]);
    for (let i = 0; i < count; i++) void renew(BigInt(10 + i));
    await clock.advanceAsync(1000);
    log.length = 0;
    await renewAll(1n, 10n);
    assert.equal(log.length, batches);
  }
});

test('etcd gets a request for each lease, until Quorate replaces it', async () => {
  const { log, leader, renewAll } = makeRenewals();
  leader.status = 404;
  assert.deepEqual(await renewAll(1n, 2n), [10, 20]);
  assert.deepEqual(await renewAll(1n, 2n), [10, 20]);
  assert.deepEqual(log.splice(0), ['[1,2]', '1', '2', '1', '2']);
  leader.status = 200;
  await renewAll(3n);
  await renewAll(1n, 2n);
  assert.deepEqual(log, ['3', '[1,2]']);
});

test('renewals that wait at etcd do not hold other renewals', async () => {
  const { clock, leader, renew, renewAll } = makeRenewals();
  leader.status = 404;
  await renewAll(1n);
  leader.delayMs = 7000;
  for (let i = 0; i < 300; i++) void renew(1n);
  await clock.advanceAsync(1);
  leader.delayMs = 0;
  assert.deepEqual(await renewAll(2n), [20]);
});

test('a lease stays apart from the others until the leader responds for it', async () => {
  const { log, leader, renewAll } = makeRenewals();
  leader.respond = () => emptyBytes;
  await renewAll(1n);
  leader.respond = ttlsOf;
  await renewAll(1n, 2n);
  await renewAll(1n, 2n);
  assert.deepEqual(log, ['[1]', '[1]', '[2]', '[1,2]']);
});

test('a failed batch fails all its renewals, and causes no further request', async () => {
  const { log, leader, renewAll } = makeRenewals();
  leader.respond = () => emptyBytes;
  assert.deepEqual(await renewAll(1n, 2n), ['retry', 'retry']);
  leader.respond = () => Uint8Array.of(200);
  assert.deepEqual(await renewAll(1n, 2n), ['peer/bad-answer', 'peer/bad-answer']);
  leader.status = 500;
  assert.deepEqual(await renewAll(1n, 2n), ['retry', 'retry']);
  assert.equal(log.length, 3);
});
