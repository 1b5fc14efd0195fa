import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { createEntry, EntryType } from '@quorate/raft';
import { encodeV2Attributes } from '@quorate/state-machine';
import type { LeaseRecord, TimedEntry } from '../history/history.ts';
import { Agreement, type Outcome } from './agreement.ts';
import { checkExclusion } from './exclusion.ts';
import { checkLeases } from './leases.ts';
import { checkPermissions } from './permissions.ts';

const configuration = '[1] and learners []';
const initial = { revision: 1, authRevision: 1, configuration };

function entryOf(index: number, term = 2, id = BigInt(index)) {
  const data = etcdserverpb.InternalRaftRequest.encode(etcdserverpb.InternalRaftRequest.create({ id }));
  return createEntry(term, index, EntryType.Normal, data);
}

function outcome(revision: number, error?: Outcome['error']): Outcome {
  return { revision, authRevision: 1, configuration, error };
}

describe('agreement', () => {
  test('reports a request that has two entries', () => {
    const agreement = new Agreement();
    for (const index of [1, 2]) agreement.applied('a', index, entryOf(index, 2, 7n), outcome(index), initial);
    assert.match(agreement.violations[0]?.text ?? '', /entries 1 and 2 have the same request/);
  });

  test('accepts members that apply the same entries, and restarted members at the state of their database', () => {
    const agreement = new Agreement();
    agreement.applied('a', 1, entryOf(1), outcome(2), initial);
    agreement.applied('a', 2, entryOf(2), outcome(3), initial);
    agreement.applied('b', 3, entryOf(1), outcome(2), initial);
    agreement.applied('a', 4, entryOf(1), outcome(3), { ...initial, revision: 3 });
    assert.deepEqual(agreement.violations, []);
    assert.deepEqual(
      agreement.log().map(({ index, appliedMs }) => [index, appliedMs]),
      [
        [1, 1],
        [2, 2],
      ],
    );
  });

  test('accepts a member that applies a write, but cannot read its response from a damaged page', () => {
    const agreement = new Agreement();
    agreement.applied('a', 1, entryOf(1), outcome(2), initial);
    agreement.applied('b', 2, entryOf(1), outcome(2, 'AppliedResponseDamaged'), initial);
    assert.deepEqual(agreement.violations, []);
  });

  test('keeps no data of v2 member attributes in the log', () => {
    const agreement = new Agreement();
    const attributes = encodeV2Attributes(7n, 2n, 'm2', ['http://localhost:1']);
    agreement.applied('a', 1, entryOf(1), outcome(2), initial);
    agreement.applied('a', 2, createEntry(2, 2, EntryType.Normal, attributes), outcome(2), initial);
    assert.deepEqual(
      agreement.log().map(({ data }) => data.length > 0),
      [true, false],
    );
  });

  const cases: readonly [string, (agreement: Agreement) => void, RegExp][] = [
    ['another term', (one) => one.applied('b', 2, entryOf(1, 3), outcome(2), initial), /another entry at 1/],
    ['other data', (one) => one.applied('b', 2, entryOf(1, 2, 7n), outcome(2), initial), /another entry at 1/],
    ['another revision', (one) => one.applied('b', 2, entryOf(1), outcome(3), initial), /at revision 3 after entry 1/],
    [
      'another outcome',
      (one) => one.applied('b', 2, entryOf(1), outcome(2, 'ErrGRPCPermissionDenied'), initial),
      /applies entry 1 with ErrGRPCPermissionDenied, another with success/,
    ],
    [
      'another configuration',
      (one) => one.applied('b', 2, entryOf(1), { ...outcome(2), configuration: '[1 2] and learners []' }, initial),
      /b has members \[1 2\] and learners \[\] after entry 1, another has \[1\]/,
    ],
  ];
  for (const [name, apply, expected] of cases) {
    test(`reports ${name}`, () => {
      const agreement = new Agreement();
      agreement.applied('a', 1, entryOf(1), outcome(2), initial);
      apply(agreement);
      assert.match(agreement.violations[0]?.text ?? '', expected);
    });
  }

  test('compares the configuration only after the entry that follows a membership change', () => {
    const change = (index: number) => createEntry(2, index, EntryType.ConfChange, new Uint8Array(1));
    const agreement = new Agreement();
    for (const index of [1, 2]) agreement.applied('a', index, change(index), outcome(1), initial);
    agreement.applied('a', 3, entryOf(3), outcome(1), initial);
    agreement.applied('b', 4, change(1), { ...outcome(1), configuration: '[] and learners []' }, initial);
    assert.deepEqual(agreement.violations, []);
    agreement.applied('b', 5, entryOf(3), { ...outcome(1), configuration: '[] and learners []' }, initial);
    assert.equal(agreement.violations.length, 1);
  });

  test('reports an entry that no member applied', () => {
    const agreement = new Agreement();
    agreement.applied('a', 1, entryOf(2), outcome(2), initial);
    agreement.log();
    assert.match(agreement.violations[0]?.text ?? '', /no member applied entry 1/);
  });
});

describe('leases', () => {
  const { InternalRaftRequest, LeaseRevokeRequest } = etcdserverpb;
  const revoked = (atMs: number): TimedEntry[] => [
    {
      index: 1,
      term: 2,
      appliedMs: atMs,
      data: InternalRaftRequest.encode(
        InternalRaftRequest.create({ leaseRevoke: LeaseRevokeRequest.create({ id: 7n }) }),
      ),
    },
  ];
  const lease = (more: Partial<LeaseRecord> = {}): LeaseRecord => ({
    id: 7n,
    client: 0,
    ttlSeconds: 2,
    losses: [],
    revokedMs: undefined,
    renewals: [{ sentMs: 1_000, receivedMs: 1_001, ttlSeconds: 2 }],
    ...more,
  });
  const texts = (one: LeaseRecord, log: readonly TimedEntry[]) =>
    checkLeases([one], log, 1_000)
      .map(({ text }) => text)
      .join();

  test('accepts a lease that expires in time or that its client revokes', () => {
    assert.equal(texts(lease(), revoked(3_000)), '');
    assert.equal(texts(lease({ revokedMs: 1_100 }), revoked(1_200)), '');
    const slow = [{ sentMs: 1_000, receivedMs: 3_100, ttlSeconds: 2 }];
    assert.equal(texts(lease({ renewals: slow }), revoked(3_000)), '');
  });

  test('accepts the renewal of a revoked lease only within the first election timeout of a term', () => {
    const log = [{ index: 0, term: 2, appliedMs: 500, data: new Uint8Array(0) }, ...revoked(1_200)];
    const renewedAt = (sentMs: number) =>
      lease({ revokedMs: 1_100, renewals: [{ sentMs, receivedMs: sentMs, ttlSeconds: 2 }] });
    assert.equal(texts(renewedAt(1_500), log), '');
    assert.match(texts(renewedAt(1_501), log), /was renewed at 1501/);
  });

  test('reports an early expiry, a renewal after the end, and a loss of a lease that still exists', () => {
    assert.match(texts(lease(), revoked(2_500)), /ended at 2500/);
    // The renewal was sent before the lease ended and acknowledged after it. If the leader renewed the lease before the
    // end, the end was too early; otherwise the renewal must not succeed.
    const late = [{ sentMs: 2_900, receivedMs: 3_100, ttlSeconds: 2 }];
    assert.match(texts(lease({ renewals: late }), revoked(3_000)), /ended at 3000/);
    const after = [{ sentMs: 3_100, receivedMs: 3_200, ttlSeconds: 2 }];
    assert.match(texts(lease({ renewals: after }), revoked(3_000)), /was renewed at 3100/);
    const rejected = revoked(3_000).map((entry) => ({ ...entry, isRejected: true }));
    assert.equal(texts(lease({ renewals: after }), rejected), '');
    const losses = [{ sentMs: 1_500, receivedMs: 1_600 }];
    assert.match(texts(lease({ losses }), []), /still exists/);
    assert.match(texts(lease({ losses }), revoked(3_000)), /before it ended/);
  });
});

test('a guarded write with an older fencing token is reported, separately for locks and elections', () => {
  const write = (what: 'lock' | 'election', token: number, revision: number) => ({ what, client: 0, token, revision });
  assert.deepEqual(checkExclusion([write('lock', 5, 9), write('election', 3, 10), write('lock', 8, 11)]), []);
  assert.equal(checkExclusion([write('lock', 8, 11), write('lock', 5, 12), write('lock', 8, 13)]).length, 1);
});

test('the access of the restricted user is checked only while its permission does not change', () => {
  const change = (isAllowed: boolean, invokedMs: number, returnedMs: number) => ({ isAllowed, invokedMs, returnedMs });
  const put = (isDenied: boolean, invokedMs: number, returnedMs: number) => ({
    what: 'put' as const,
    member: 'm0',
    isDenied,
    invokedMs,
    returnedMs,
  });
  const changes = [change(true, 10, 20), change(false, 50, Number.POSITIVE_INFINITY)];
  const right = [put(true, 1, 5), put(false, 5, 15), put(true, 15, 25), put(false, 30, 40), put(true, 60, 70)];
  assert.deepEqual(checkPermissions(right, changes), []);
  assert.match(checkPermissions([put(false, 1, 5)], changes)[0]?.text ?? '', /was allowed/);
  assert.match(checkPermissions([put(true, 30, 40)], changes)[0]?.text ?? '', /was denied/);
});
