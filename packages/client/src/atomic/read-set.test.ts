import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type etcdserverpb, GrpcStatus, services } from '@quorate/api';
import { double } from '@quorate/base/testing';
import type { Caller } from '../connection/caller.ts';
import { errorOfStatus } from '../errors.ts';
import { ReadSet } from './read-set.ts';

const future = errorOfStatus(GrpcStatus.OutOfRange, 'etcdserver: mvcc: required revision is a future revision');

/** Reads one key at revision 7 from a cluster that then rejects some requests. */
async function readOnce(lacksRevision: (request: etcdserverpb.RangeRequest) => boolean) {
  const call = async (_method: unknown, request: etcdserverpb.RangeRequest) => {
    if (request.revision > 0 && lacksRevision(request)) throw future;
    return services.KV.methods.Range.response.create({ header: { revision: 7 } as etcdserverpb.ResponseHeader });
  };
  const reads = new ReadSet(double<Caller>({ call }));
  await reads.read('a', {});
  return reads;
}

test('a read at a member that lags waits for the revision of the first read', async () => {
  const reads = await readOnce(({ serializable }) => serializable);
  assert.deepEqual([await reads.read('b', {}), reads.revisionError], [undefined, undefined]);
});

test('a read at a restored cluster that lacks the revision ends the attempt', async () => {
  const reads = await readOnce(() => true);
  await assert.rejects(reads.read('b', {}), future);
  assert.equal(reads.revisionError, future);
});
