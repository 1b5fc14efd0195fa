import assert from 'node:assert/strict';
import { test } from 'node:test';
import { finishSteps, noMetrics } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { BucketId, createMemoryBackend } from '@quorate/storage';
import { MergeSort } from '../mvcc/merge-sort.ts';
import { Lessor, leaseTtlSecondsMin } from './lessor.ts';

function start() {
  const backend = createMemoryBackend({ clock: new ManualClock() });
  return { backend, lessor: new Lessor({ backend }, { ttlSecondsMin: 2 }) };
}

function stored(backend: ReturnType<typeof start>['backend']): string[] {
  const pairs: string[] = [];
  backend.range(BucketId.lease, new Uint8Array(1), undefined, 100, (key, value) => {
    pairs.push(`${key.toHex()}=${value.toHex()}`);
    return true;
  });
  return pairs;
}

test('the minimum TTL is one and a half election timeouts in whole seconds', () => {
  assert.equal(leaseTtlSecondsMin(10, 100), 2);
  assert.equal(leaseTtlSecondsMin(11, 100), 2);
  assert.equal(leaseTtlSecondsMin(10, 1000), 15);
  assert.equal(leaseTtlSecondsMin(1, 1), 1);
});

const grants = [
  { id: 1n, ttl: 0, result: { ok: true, ttlSeconds: 2 } },
  { id: 2n, ttl: -5, result: { ok: true, ttlSeconds: 2 } },
  { id: 3n, ttl: 1, result: { ok: true, ttlSeconds: 2 } },
  { id: 4n, ttl: 3, result: { ok: true, ttlSeconds: 3 } },
  { id: 7n, ttl: 60, result: { ok: false, code: 'lease/exists' } },
  { id: -5n, ttl: 60, result: { ok: true, ttlSeconds: 60 } },
  { id: 5n, ttl: 9_000_000_000, result: { ok: true, ttlSeconds: 9_000_000_000 } },
  { id: 5n, ttl: 9_000_000_001, result: { ok: false, code: 'lease/ttl-too-large' } },
  { id: 0n, ttl: 60, result: { ok: false, code: 'lease/not-found' } },
];
for (const { id, ttl, result } of grants) {
  test(`a grant of lease ${id} with ${ttl} s returns ${JSON.stringify(result)}`, () => {
    const { lessor } = start();
    lessor.grant(7n, 10);
    assert.deepEqual(lessor.grant(id, ttl), result);
    assert.equal(lessor.has(id), result.ok || id === 7n);
  });
}

test('each lease is stored as leasepb.Lease with its big-endian id as the key', () => {
  const { backend, lessor } = start();
  lessor.grant(-5n, 300);
  lessor.grant(0x694d_7a1bn, 60);
  lessor.checkpoint(0x694d_7a1bn, 45);
  assert.deepEqual(stored(backend), [
    '00000000694d7a1b=089bf4b5ca0610 3c182d'.replace(' ', ''),
    'fffffffffffffffb=08fbffffffffffffffff0110ac02',
  ]);
  lessor.revoke(-5n);
  assert.equal(stored(backend).length, 1);
});

test('a restarted lessor loads leases and checkpoints', () => {
  const { backend, lessor } = start();
  lessor.grant(9n, 300);
  lessor.grant(-5n, 60);
  lessor.checkpoint(9n, 45);
  lessor.checkpoint(10n, 45);
  lessor.grant(11n, 60);
  lessor.revoke(11n);
  const again = new Lessor({ backend }, { ttlSecondsMin: 100 });
  assert.deepEqual(
    [...again.all()].map((lease) => [lease.id, lease.ttlSeconds, lease.remainingTtlSeconds]),
    [
      [9n, 300, 45],
      [-5n, 100, 0],
    ],
  );
});

test('checkpoints stay in memory when persistsCheckpoints returns false', () => {
  const backend = createMemoryBackend({ clock: new ManualClock() });
  const lessor = new Lessor({ backend }, { ttlSecondsMin: 2, persistsCheckpoints: () => false });
  lessor.grant(9n, 300);
  lessor.checkpoint(9n, 45);
  assert.equal(lessor.get(9n)?.remainingTtlSeconds, 45);
  assert.equal(new Lessor({ backend }, { ttlSecondsMin: 2 }).get(9n)?.remainingTtlSeconds, 0);
});

test('a revocation passes the attached keys on before it removes the lease, and only if there are keys', () => {
  const { lessor } = start();
  lessor.grant(1n, 60);
  lessor.grant(2n, 60);
  for (const key of ['b', 'a']) lessor.attach(1n, key);
  lessor.attach(2n, 'c');
  lessor.detach(2n, 'c');
  const deleted: (readonly string[])[] = [];
  const deleteKeys = (keys: readonly string[]) => {
    assert.equal(lessor.has(1n), true);
    deleted.push(keys);
  };
  for (const id of [1n, 2n]) assert.equal(lessor.revoke(id, deleteKeys), true);
  assert.deepEqual(deleted, [['a', 'b']]);
});

test('the keys of a lease are returned in byte order, however many there are', () => {
  const { lessor } = start();
  lessor.grant(1n, 60);
  lessor.grant(2n, 60);
  for (const key of ['b', 'a\xff', 'a', '\x80', 'moved', 'B']) lessor.attach(1n, key);
  // The key is attached to the second lease when the first one is revoked.
  lessor.detach(1n, 'moved');
  lessor.attach(2n, 'moved');
  assert.deepEqual(finishSteps(lessor.keysInOrder(1n)), ['B', 'a', 'a\xff', 'b', '\x80']);
  assert.equal(lessor.revoke(1n), true);
  assert.equal(lessor.has(1n), false);
  assert.deepEqual(lessor.keysOf(2n), ['moved']);
  const many = Array.from({ length: 5000 }, (_, i) => `${(i * 7919) % 5000}`);
  for (const key of many) lessor.attach(2n, key);
  assert.deepEqual(finishSteps(lessor.keysInOrder(2n)), [...many, 'moved'].sort());
});

for (const id of [0n, 12n]) {
  test(`the revocation of unknown lease ${id} does nothing`, () => {
    const { lessor } = start();
    assert.equal(lessor.revoke(id), false);
  });
}

test('the snapshot of a leader replaces all leases', () => {
  const { lessor } = start();
  lessor.grant(1n, 60);
  const other = start();
  other.lessor.grant(2n, 70);
  lessor.restore(other.backend);
  assert.deepEqual([lessor.has(1n), lessor.has(2n), lessor.size], [false, true, 1]);
});

test('the observer learns of grants, of revocations and of the leases that a snapshot replaces', () => {
  const { lessor } = start();
  const events: string[] = [];
  lessor.observe({
    granted: ({ id, isRevoked }) => events.push(`granted ${id} ${isRevoked}`),
    revoked: ({ id, isRevoked }) => events.push(`revoked ${id} ${isRevoked}`),
  });
  for (const id of [1n, 2n]) lessor.grant(id, 60);
  lessor.revoke(2n);
  lessor.restore(start().backend);
  assert.deepEqual(events, ['granted 1 false', 'granted 2 false', 'revoked 2 true', 'revoked 1 true']);
});

test('the lessor attaches no key to an unknown lease', () => {
  const { lessor } = start();
  lessor.attach(1n, 'a');
  assert.deepEqual([lessor.has(1n), lessor.keysOf(1n)], [false, []]);
});

test('the histogram of TTLs counts the granted TTL, and no rejected grant', () => {
  const seconds: number[] = [];
  const metrics = { ...noMetrics, histogram: () => ({ observe: (value: number) => void seconds.push(value) }) };
  const lessor = new Lessor({ backend: start().backend, metrics }, { ttlSecondsMin: 2 });
  for (const ttl of [1, 60]) lessor.grant(1n, ttl);
  assert.deepEqual(seconds, [2]);
});

test('the lessor pauses after every 1024 keys that it collects, sorts in steps or copies', (t) => {
  const { mock } = t.mock.method(MergeSort.prototype, 'step');
  const pausesOf = (count: number) => {
    const { lessor } = start();
    lessor.grant(1n, 60);
    for (let i = 0; i < count; i++) lessor.attach(1n, `${i}`);
    return [...lessor.keysInOrder(1n)].length;
  };
  assert.deepEqual([1023, 1024].map(pausesOf), [0, 1]);
  const pauses = pausesOf(2048);
  const sortPauses = mock.callCount() - 1;
  assert.equal(pauses, 2 + sortPauses + 2);
});
