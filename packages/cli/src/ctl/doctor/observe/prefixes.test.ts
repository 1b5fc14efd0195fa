import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mvccpb } from '@quorate/api';
import { isFailure, type PrefixSize } from '@quorate/doctor';
import { surveyPrefixes } from './prefixes.ts';

/** Returns keys that each have 100 bytes together with their value. */
function keysOf(count: number, name: (i: number) => string): mvccpb.KeyValue[] {
  return Array.from({ length: count }, (_, i) => Buffer.from(name(i))).map((key) =>
    mvccpb.KeyValue.create({ key, value: new Uint8Array(100 - key.length) }),
  );
}

async function survey(pairs: readonly mvccpb.KeyValue[], pageKeys: number, requestsMax: number) {
  const sorted = pairs.toSorted((a, b) => Buffer.compare(a.key, b.key));
  let requests = 0;
  const result = await surveyPrefixes({
    separator: Buffer.from('/'),
    pageKeys,
    spent: () => requests / requestsMax,
    read: async (range, limit) => {
      requests++;
      const isBeforeEnd = (key: Uint8Array) => range.rangeEnd[0] === 0 || Buffer.compare(key, range.rangeEnd) < 0;
      const found = sorted.filter(({ key }) => Buffer.compare(key, range.key) >= 0 && isBeforeEnd(key));
      return { kvs: found.slice(0, limit), count: found.length, more: found.length > limit };
    },
  });
  assert.ok(!isFailure(result));
  const lines = ({ prefix, isNumbered, keys, bytes, isEstimate, children }: PrefixSize): string[] => [
    `${Buffer.from(prefix)}${isNumbered ? '…' : ''} ${keys} ${isEstimate ? '~' : ''}${bytes}`,
    ...children.flatMap(lines),
  ];
  return { lines: result.largest.flatMap(lines), isPartial: result.isPartial, requests };
}

const registry = [
  ...keysOf(900, (i) => `/registry/pods/${i}`),
  ...keysOf(100, (i) => `/registry/nodes/${i}`),
  ...keysOf(3, (i) => `plain${i}`),
];

test('a small database is measured exactly', async () => {
  const { lines } = await survey(registry, 2_000, 100);
  assert.deepEqual(lines, [
    '/registry/ 1000 100000',
    '/registry/pods/ 900 90000',
    '/registry/nodes/ 100 10000',
    'plain… 3 300',
  ]);
});

test('large prefixes are counted and estimated with a page each', async () => {
  assert.deepEqual(await survey(registry, 10, 100), {
    lines: ['/registry/ 1000 ~100000', '/registry/pods/ 900 ~90000', '/registry/nodes/ 100 ~10000', 'plain… 3 300'],
    isPartial: false,
    requests: 5,
  });
});

test('keys without a folder count under their first letters, as in the log of the autopilot', async () => {
  const pairs = [...keysOf(900, (i) => `user${i}`), ...keysOf(1, () => 'users'), ...keysOf(2, (i) => `users/${i}`)];
  const { lines, isPartial } = await survey(pairs, 10, 20);
  assert.deepEqual([lines, isPartial], [['user… 900 ~90000', 'users/ 2 200', 'users 1 100'], false]);
});

test('the search ends at its limit, and still accounts for all keys', async () => {
  const users = keysOf(1_000, (i) => `users/${i}/name`);
  const { lines, isPartial, requests } = await survey(users, 10, 20);
  assert.deepEqual({ lines, isPartial, requests }, { lines: ['users/ 1000 ~100000'], isPartial: true, requests: 20 });
});
