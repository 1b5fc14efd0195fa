import assert from 'node:assert/strict';
import { test } from 'node:test';
import { double } from '@quorate/base/testing';
import { isFailure, type Responder } from '@quorate/doctor';
import { readHashes } from './hashes.ts';
import type { Prober } from './prober.ts';

const compacted = { problem: 'compacted', symbol: 'ErrGRPCCompacted' };
const hash = (value: number, compactRevision = 3) => ({ hash: value, compactRevision });

/** The first member always has the same hash, and the second one sends these responses. */
async function secondHash(...responses: object[]): Promise<number | string | undefined> {
  const call = async (endpoint: string, { name }: { name: string }) => {
    const header = { memberId: BigInt(endpoint), revision: 9 };
    if (name === 'Status') return { header, raftAppliedIndex: 20 };
    return { header, ...(endpoint === '1' ? hash(1) : responses.shift()) };
  };
  const responders = [1n, 2n].map((id) => ({ endpoint: String(id), now: { id } }) as Responder);
  const result = (await readHashes(double<Prober>({ call }), responders)).get(2n);
  assert.deepEqual(responses, []);
  return result && (isFailure(result) ? result.problem : result.hash);
}

test('hashes are read again around a compaction, three times at most', async () => {
  assert.equal(await secondHash(compacted, hash(7, 8), hash(1)), 1);
  assert.equal(await secondHash(compacted, compacted, compacted), 'compacted');
});

test('a difference is read twice, and only equal hashes disprove it', async () => {
  assert.equal(await secondHash(hash(7), hash(7)), 7);
  assert.equal(await secondHash(hash(7), hash(1)), 1);
  assert.equal(await secondHash(hash(7), { problem: 'timeout' }), 7);
});
