import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { latin1ToBytes } from '@quorate/base';
import type { Request } from './salvaged-log.ts';
import { Outcome, type Permission, type Step, Steps } from './steps.ts';
import { compareOf, deleteOf, putOf, txnOf } from './testing/story.ts';

const { InternalRaftRequest, LeaseRevokeRequest, RangeRequest } = etcdserverpb;
const granted: Permission = { isGranted: true, rules: 'r', isAllOrNone: true };
const open: Permission = { ...granted, isGranted: false };

function stepsOf(requests: readonly Partial<Request>[], permission = granted): Steps {
  const steps = new Steps();
  for (const [i, request] of requests.entries()) steps.add(i + 10, InternalRaftRequest.create(request), permission);
  return steps;
}

const namesOf = (bits: number) => Object.entries(Outcome).flatMap(([name, bit]) => (bits & bit ? [name] : []));
const textOf = ({ outcomes, writes, wideBranches, permit, group }: Step) =>
  [
    namesOf(outcomes).join('/'),
    ...writes.map(({ kind, key, branch }) => `${kind} ${key.name} on ${namesOf(branch)}`),
    ...namesOf(wideBranches).map((name) => `wide ${name}`),
    ...(permit === undefined ? [] : [`permit ${permit}`]),
    ...(group === undefined ? [] : ['group']),
  ].join(', ');

const put = (key: string, more = {}) => ({ requestPut: putOf(key, 'v', more) });
const remove = (key: string, end = '') => ({ requestDeleteRange: deleteOf(key, end) });
const read = (key: string, more = {}) => ({ requestRange: RangeRequest.create({ key: latin1ToBytes(key), ...more }) });
const ifA = (...branches: [object[], object[]]) => ({ txn: txnOf([compareOf('a', {})], ...branches) });
const revoke = (id: bigint) => ({ leaseRevoke: LeaseRevokeRequest.create({ id }) });

test('a step has the writes of each branch, and all outcomes that its request allows', () => {
  const [all, putA] = ['refused/success/failure', 'put a on success'];
  const rows: readonly (readonly [Partial<Request>, Permission, string])[] = [
    [{ put: putOf('a', 'v') }, granted, `success, ${putA}, group`],
    [{ put: putOf('a', 'v') }, { ...open, isAllOrNone: false }, `refused/success, ${putA}`],
    [{ put: putOf('a', '', { ignoreValue: true }) }, granted, 'refused/success, unknown a on success'],
    [{ put: putOf('a', '', { ignoreLease: true }) }, granted, 'refused/success, unknown a on success'],
    [{ deleteRange: deleteOf('a', 'b') }, granted, 'success, wide success, group'],
    [revoke(1n), granted, 'success, wide success, group'],
    [ifA([put('a')], [remove('b')]), granted, `success/failure, ${putA}, delete b on failure, group`],
    [ifA([put('a')], [read('a')]), granted, `success/failure, ${putA}, group`],
    [ifA([put('a')], [read('a')]), open, `${all}, ${putA}, permit 1 r, group`],
    [ifA([remove('a')], []), open, `${all}, delete a on success, permit 0 r, group`],
    [ifA([put('a')], [read('b')]), open, `${all}, ${putA}, group`],
    [ifA([put('a', { lease: 1n })], []), open, `${all}, ${putA}, group`],
    [ifA([put('a')], [remove('a', 'b')]), open, `${all}, ${putA}, wide failure, group`],
    [ifA([put('a')], [read('a', { revision: 3 })]), granted, `${all}, ${putA}`],
    [ifA([put('a')], [read('a', { revision: 3 })]), open, `${all}, ${putA}`],
    [ifA([], [{ requestTxn: txnOf([], [remove('b')]) }]), granted, 'refused/success, unknown b on success'],
    [ifA([read('a')], []), granted, ''],
  ];
  for (const [i, [request, permission, expected]] of rows.entries())
    assert.equal(stepsOf([request], permission).all.map(textOf).join(), expected, `row ${i}`);
});

test('a comparison of a range or of an unknown target names no key', () => {
  const compares = [
    compareOf('a', {}),
    compareOf('a', { rangeEnd: Uint8Array.of(0) }),
    compareOf('a', { target: 9 as 0 }),
  ];
  const [step] = stepsOf([{ txn: txnOf(compares, [put('b')]) }]).all;
  assert.deepEqual(
    step?.comparisons.map(({ key }) => key?.name),
    ['a', undefined, undefined],
  );
});

test('the deletions of ranges and the revocations concern exactly their keys, in the order of the log', async () => {
  const ranges = [
    ['x', '\0'],
    ['c', 'd'],
    ['b', 'f'],
    ['h', 'i'],
  ] as const;
  const keys = [...'zabcefghiw'];
  const build = () =>
    stepsOf([
      ...ranges.map(([from, to]) => ({ deleteRange: deleteOf(from, to) })),
      revoke(1n),
      ...keys.map((key) => ({ put: putOf(key, 'v', { lease: { a: 1n, g: 2n }[key] ?? 0n }) })),
    ]);
  const steps = build();
  const isHit = steps.wideTest();
  assert.equal(keys.filter((key) => isHit(key, 0n)).join(''), 'zbceh');
  assert.deepEqual([isHit('a', 1n), isHit('a', 2n)], [true, false]);
  assert.equal(await steps.spreadWideWrites(17, () => undefined), true);
  const wideOf = (key: string) =>
    key +
    steps
      .keyOf(key)
      .writes.slice(0, -1)
      .map(({ step }) => step.number);
  assert.equal(keys.map(wideOf).join(' '), 'z1 a5 b3 c2,3 e3 f g h4 i w');
  assert.equal(await build().spreadWideWrites(16, () => undefined), false);
});
