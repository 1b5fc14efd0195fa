import assert from 'node:assert/strict';
import { test } from 'node:test';
import { emptyBytes } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import type { PeerResponse } from '../peer-http.ts';
import { decodeRenewRequests, encodeRenewResponses } from '../protocol/lease-codec.ts';
import { LeaseRenewals } from './lease-renewals.ts';

const respond = (status: number, body: Uint8Array = emptyBytes): PeerResponse => ({
  status,
  header: () => undefined,
  body,
});

/**
 * Renewals at a member that knows all leases, with a TTL of ten times their id, except lease 4. `log` lists the leases
 * of each request.
 */
function makeRenewals(respondTo = (ids: readonly bigint[]) => respond(200, ttlsOf(ids))) {
  const clock = new ManualClock();
  const log: string[] = [];
  const renewals = new LeaseRenewals({
    clock,
    renew: async (_url, id) => {
      log.push(`${id}`);
      return { kind: 'found', lease: Number(id) * 10 };
    },
    post: async (_url, body) => {
      const ids = decodeRenewRequests(body) ?? assert.fail('the request is valid');
      log.push(ids.join('+'));
      return respondTo(ids);
    },
  });
  const renewAll = async (...ids: bigint[]) => {
    const results = Promise.all(ids.map((id) => renewals.renew('http://a:1', id, 1000)));
    results.catch(() => {});
    await clock.advanceAsync(1);
    return (await results).map((result) => (result.kind === 'found' ? result.lease : result.kind));
  };
  return { clock, log, renewAll };
}

const ttlsOf = (ids: readonly bigint[]) =>
  encodeRenewResponses(new Map(ids.map((id) => [id, id === 4n ? 0 : Number(id) * 10])));

test('renewals of one turn share a request, and a single one has its own', async () => {
  const { log, renewAll } = makeRenewals();
  assert.deepEqual(await renewAll(1n, 4n, 3n), [10, 'not-found', 30]);
  assert.deepEqual(await renewAll(5n), [50]);
  assert.deepEqual(log, ['1+4+3', '5']);
});

test('a lease that is missing in the response is renewed by itself', async () => {
  const { log, renewAll } = makeRenewals((ids) => respond(200, ttlsOf(ids.filter((id) => id !== 2n))));
  assert.deepEqual(await renewAll(1n, 2n, 3n), [10, 20, 30]);
  assert.deepEqual(log, ['1+2+3', '2']);
});

test('a member without support gets a request for each lease, and is asked again after a minute', async () => {
  const { clock, log, renewAll } = makeRenewals(() => respond(404));
  assert.deepEqual(await renewAll(1n, 2n), [10, 20]);
  assert.deepEqual(await renewAll(1n, 2n), [10, 20]);
  assert.deepEqual(log.splice(0), ['1+2', '1', '2', '1', '2']);
  clock.advance(60_000);
  await renewAll(1n, 2n);
  assert.deepEqual(log, ['1+2', '1', '2']);
});

test('other errors are reported to all callers', async () => {
  const { renewAll } = makeRenewals(() => respond(500));
  assert.deepEqual(await renewAll(1n, 2n), ['retry', 'retry']);
  const broken = makeRenewals(() => respond(200, new Uint8Array([200])));
  await assert.rejects(broken.renewAll(1n, 2n), { code: 'peer/bad-answer' });
});
