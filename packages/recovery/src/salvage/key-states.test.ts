import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { latin1ToBytes } from '@quorate/base';
import { type Holes, KeyStates } from './key-states.ts';
import type { Revisions } from './positions.ts';
import { fingerprintOf } from './requests.ts';
import { RevisionBounds } from './revision-bounds.ts';
import type { Request } from './salvaged-log.ts';
import { type KnownRecord, Outcome, Steps } from './steps.ts';
import { compareOf, deleteOf, putOf, revisions, txnOf } from './testing/story.ts';

const { CompareResult, CompareTarget, InternalRaftRequest, LeaseRevokeRequest } = etcdserverpb;

interface Setting extends Partial<Holes> {
  /** The revision before the first request. */
  readonly start?: Revisions;
  /** The revision after the last request. */
  readonly end?: Revisions;
  /** The records of the key `a`. */
  readonly records?: readonly KnownRecord[];
}

/** A request with `rules` may have been refused. */
type Logged = Partial<Request> & { readonly rules?: string };

const fingerprint = fingerprintOf(putOf('a', 'v'));
const record = (revision: number): KnownRecord => ({ revision, fingerprint, create: 3, version: 2, lease: 7n });
const tombstone = (revision: number): KnownRecord => ({ ...record(revision), fingerprint: undefined });
const stored: Setting = { records: [record(5)] };
const unknown: Setting = { gaps: [revisions(2, 100)] };

/** Returns the outcome of the last request, and the state of the key `a` after it. */
async function follow({ start = revisions(10), end, records = [], ...holes }: Setting, ...requests: Logged[]) {
  const steps = new Steps();
  for (const [index, { rules, ...request }] of requests.entries()) {
    const permission = { isGranted: rules === undefined, rules: rules ?? '', isAllOrNone: false };
    steps.add(index, InternalRaftRequest.create(request), permission);
  }
  steps.keyOf('a').records.push(...records);
  await steps.spreadWideWrites(100, () => undefined);
  const bounds = new RevisionBounds(steps.all.length);
  bounds.narrow(0, start.first, start.last);
  if (end !== undefined) bounds.narrow(steps.all.length, end.first, end.last);
  const states = new KeyStates(bounds, { gaps: [], finished: 0, scheduled: 0, ...holes }, steps.all);
  for (const step of steps.all) states.visit(step);
  const { outcomes = 0, changes } = steps.all.at(-1) ?? {};
  const holds = outcomes & Outcome.success ? (outcomes & Outcome.failure ? undefined : true) : false;
  return { holds, changes, ...states.of(steps.keyOf('a'), steps.all.length) };
}

const probe = (...fields: Partial<etcdserverpb.Compare>[]): Logged => ({
  txn: txnOf(
    fields.map((one) => compareOf('a', one)),
    [{ requestPut: putOf('b', 'v') }],
  ),
});
const mod = (modRevision: number) => ({ target: CompareTarget.MOD, modRevision });
const swap = (modRevision: number, rules?: string): Logged => ({
  txn: txnOf([compareOf('a', mod(modRevision))], [{ requestPut: putOf('a', 'new') }]),
  ...(rules !== undefined && { rules }),
});
const put: Logged = { put: putOf('a', 'v', { lease: 7n }) };
const remove: Logged = { deleteRange: deleteOf('a') };
const revoke = (id: bigint): Logged => ({ leaseRevoke: LeaseRevokeRequest.create({ id }) });

test('a comparison of numbers is decided exactly if all possible numbers give the same result', async () => {
  const operators = [
    [CompareResult.EQUAL, (a: number, b: number) => a === b],
    [CompareResult.NOT_EQUAL, (a: number, b: number) => a !== b],
    [CompareResult.GREATER, (a: number, b: number) => a > b],
    [CompareResult.LESS, (a: number, b: number) => a < b],
  ] as const;
  const targets = [CompareTarget.MOD, CompareTarget.CREATE, CompareTarget.VERSION, CompareTarget.LEASE];
  const any = [1, 2, 3, 5, 7, 11, 12, 13, 14, 99];
  const later = { gaps: [revisions(11, 100)] };
  // Each row ends with the possible numbers for each target.
  const rows: readonly (readonly [Setting, Logged[], number[][]])[] = [
    [stored, [], [[5], [3], [2], [7]]],
    [{}, [], [[0], [0], [0], [0]]],
    [later, [put], [[11], [11], [1], [7]]],
    [{ ...stored, ...later }, [put], [[11], [3], [3], [7]]],
    [{ ...unknown, start: revisions(10, 12) }, [put], [[11, 12, 13], any, any, [7]]],
  ];
  for (const [i, [setting, before, numbers]] of rows.entries())
    for (const [j, target] of targets.entries())
      for (const [result, holds] of operators)
        for (const n of [0, ...any.slice(0, -1)]) {
          const fields = { target, result, modRevision: n, createRevision: n, version: n, lease: BigInt(n) };
          const answers = new Set(numbers[j]?.map((own) => holds(own, n)));
          const found = await follow(setting, ...before, probe(fields));
          assert.equal(found.holds, answers.size === 1 ? answers.has(true) : undefined, `${[i, target, result, n]}`);
        }
});

test('a comparison of values is decided only for equality, and fails without a key', async () => {
  const resultsOf = async (setting: Setting, text: string) => {
    const results = [CompareResult.EQUAL, CompareResult.NOT_EQUAL, CompareResult.GREATER, CompareResult.LESS];
    const fields = { target: CompareTarget.VALUE, value: latin1ToBytes(text) };
    return Promise.all(results.map(async (result) => (await follow(setting, probe({ ...fields, result }))).holds));
  };
  assert.deepEqual(await resultsOf(stored, 'v'), [true, false, undefined, undefined]);
  assert.deepEqual(await resultsOf(stored, 'w'), [false, true, undefined, undefined]);
  assert.deepEqual(await resultsOf({}, 'v'), [false, false, false, false]);
  assert.deepEqual(await resultsOf(unknown, 'v'), [undefined, undefined, undefined, undefined]);
});

test('a transaction fails if an earlier request has replaced the revision that it expects', async () => {
  const maybePut = { ...put, rules: 'r' };
  const rows: readonly (readonly [boolean | undefined, ...Logged[]])[] = [
    [undefined, swap(5)],
    [false, swap(5), swap(5)],
    [undefined, swap(5), swap(6)],
    [false, swap(0), swap(0)],
    [false, swap(5, 'r'), swap(5, 'r')],
    [false, swap(5), swap(5, 'r')],
    [undefined, swap(5, 'r'), swap(5, 'other')],
    [undefined, swap(5, 'r'), swap(5)],
    [undefined, swap(0), { ...remove, rules: 'r' }, swap(0)],
    [undefined, swap(0), revoke(9n), swap(0)],
    [false, revoke(9n), swap(0), swap(0)],
    [false, swap(5), revoke(9n), swap(5)],
    [false, swap(5), maybePut, swap(5)],
    [undefined, swap(11), maybePut, swap(11)],
    [false, swap(13), maybePut, swap(13)],
    [false, put, maybePut, swap(0)],
    [false, put, maybePut, swap(10)],
    [undefined, put, maybePut, swap(11)],
    [false, put, probe(mod(11), mod(12))],
    [true, put, probe(mod(11), mod(11))],
    [undefined, put, probe(mod(11), { ...mod(11), rangeEnd: Uint8Array.of(0) })],
    [false, swap(0), probe({ target: CompareTarget.VERSION, version: 0 })],
    [undefined, swap(5), probe({ target: CompareTarget.VERSION, version: 5 })],
    [undefined, swap(0), probe({ target: CompareTarget.LEASE, lease: 0n })],
    [undefined, swap(5), probe({ ...mod(5), result: CompareResult.GREATER })],
  ];
  for (const [i, [expected, ...requests]] of rows.entries())
    assert.equal((await follow(unknown, ...requests)).holds, expected, `row ${i}`);
});

test('the records prove a state only where no gap, compaction or later record can hide another one', async () => {
  const rows: readonly (readonly [Setting, number | 'absent' | undefined])[] = [
    [{ records: [record(5), record(10), record(11)] }, 10],
    [{ records: [record(5), tombstone(7)] }, 'absent'],
    [{ records: [record(5), record(12)], start: revisions(10, 11) }, 5],
    [{ records: [record(5), record(12)], start: revisions(10, 12) }, undefined],
    [{ ...stored, start: revisions(10, Infinity) }, undefined],
    [{ ...stored, gaps: [revisions(4), revisions(11)] }, 5],
    [{ ...stored, gaps: [revisions(10)] }, undefined],
    [{ ...stored, gaps: [revisions(8)], finished: 8, scheduled: 8 }, 5],
    [{ ...stored, gaps: [revisions(9)], finished: 8, scheduled: 8 }, undefined],
    [{ ...stored, gaps: [revisions(5)], finished: 8, scheduled: 8 }, undefined],
    [{ ...stored, scheduled: 5 }, undefined],
    [{ ...stored, scheduled: 4 }, 5],
    [{ gaps: [revisions(11)] }, 'absent'],
    [{ gaps: [revisions(10)] }, undefined],
    [{ start: revisions(10, Infinity) }, undefined],
    [{ records: [record(12)], start: revisions(10, 12) }, undefined],
    [{ finished: 20, scheduled: 20 }, 'absent'],
  ];
  for (const [i, [setting, expected]] of rows.entries()) {
    const { last, isKnown } = await follow(setting);
    const state = typeof last === 'object' ? last.mod.first : last;
    assert.deepEqual([state, isKnown], [expected, expected !== undefined], `row ${i}`);
  }
});

test('the revision after a transaction tells which record its comparison has met', async () => {
  const setting = { records: [record(5), record(12)], start: revisions(10, 14) };
  const holdsWith = async (end: Revisions) => (await follow({ ...setting, end }, probe(mod(5)))).holds;
  assert.equal(await holdsWith(revisions(11)), true);
  assert.equal(await holdsWith(revisions(12)), undefined);
  assert.equal(await holdsWith(revisions(13)), false);
});

test('a key without a record was absent, unless a request can have removed that record before the compaction', async () => {
  const compacted = { gaps: [revisions(11, 100)], finished: 50, scheduled: 50 };
  const versionAfter = async (...requests: Logged[]) => {
    const { last } = await follow(compacted, ...requests);
    return typeof last === 'object' ? last.version : last;
  };
  assert.equal(await versionAfter(swap(0)), 1);
  assert.equal(await versionAfter(swap(0), swap(11)), 2);
  assert.equal(await versionAfter(swap(0), swap(10)), undefined);
  assert.equal(await versionAfter(put), undefined);
  assert.equal(await versionAfter(swap(0), revoke(9n)), undefined);
});

test('a deletion or a revocation makes a revision only if it finds its key', async () => {
  const known = { ...stored, gaps: [revisions(11, 100)] };
  const rows: readonly (readonly [Setting, Logged[], boolean | undefined, string])[] = [
    [known, [remove], true, 'absent'],
    [known, [remove, remove], false, 'absent'],
    [known, [swap(4)], false, 'present'],
    [
      known,
      [{ txn: txnOf([], [{ requestDeleteRange: deleteOf('a') }, { requestDeleteRange: deleteOf('c') }]) }],
      true,
      'absent',
    ],
    [
      known,
      [
        {
          txn: txnOf(
            [compareOf('a', mod(5))],
            [{ requestDeleteRange: deleteOf('c') }],
            [{ requestPut: putOf('b', 'v') }],
          ),
        },
      ],
      false,
      'present',
    ],
    [unknown, [remove], undefined, 'absent'],
    [known, [revoke(7n)], true, 'absent'],
    [known, [{ put: putOf('a', 'v') }, revoke(7n)], undefined, 'present'],
    [known, [{ ...remove, rules: 'r' }], undefined, 'unknown'],
    [known, [{ ...put, rules: 'r' }, revoke(7n)], undefined, 'unknown'],
    [known, [remove, { ...remove, rules: 'r' }], false, 'absent'],
    [known, [{ put: putOf('a', '', { ignoreValue: true }) }], undefined, 'unknown'],
  ];
  for (const [i, [setting, requests, ...expected]] of rows.entries()) {
    const { changes, last, isKnown } = await follow(setting, ...requests);
    const state = typeof last === 'object' ? 'present' : last;
    assert.deepEqual([changes, isKnown ? state : 'unknown'], expected, `row ${i}`);
  }
});
