import assert from 'node:assert/strict';
import { test } from 'node:test';
import { apiError } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import { double } from '@quorate/base/testing';
import { Cancellation } from '@quorate/transport';
import { type AcquireDeps, acquire } from './acquire.ts';

test('a call fails after 16 writes if other calls keep replacing its key', async () => {
  let revision = 0;
  const call = async () => {
    assert.ok(++revision <= 16);
    const found = { responseRange: { kvs: [{ createRevision: revision, modRevision: revision }] } };
    return { succeeded: false, header: { revision }, responses: [found, found] };
  };
  const deps = double<AcquireDeps>({
    calls: { call },
    remover: { mark: () => ({}), isHeld: () => false },
    cancellation: new Cancellation(),
  });
  const acquired = acquire(deps, { name: utf8ToBytes('q'), lease: 1n });
  await assert.rejects(acquired, { message: apiError('ErrGRPCRequestTooManyRequests').message });
  assert.equal(revision, 16);
});
