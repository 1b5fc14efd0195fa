import assert from 'node:assert/strict';
import { test } from 'node:test';
import { latin1ToBytes } from '@quorate/base';
import { IntervalUnion } from './interval-union.ts';

function union(...ranges: (readonly [key: string, rangeEnd: string])[]): (key: string, rangeEnd?: string) => boolean {
  const made = new IntervalUnion(
    ranges.map(([key, rangeEnd]) => ({ key: latin1ToBytes(key), rangeEnd: latin1ToBytes(rangeEnd) })),
  );
  return (key, rangeEnd = '') => made.covers(latin1ToBytes(key), latin1ToBytes(rangeEnd));
}

test('a grant on a single key covers this key only', () => {
  const covers = union(['a', '']);
  assert.deepEqual([covers('a'), covers('a\0'), covers(''), covers('b')], [true, false, false, false]);
  assert.deepEqual([covers('a', 'a\0'), covers('a', 'b'), covers('a', '\0')], [true, false, false]);
});

test('adjacent and overlapping grants cover an interval together, but a gap between grants is not covered', () => {
  const covers = union(['c', 'e'], ['a', 'c'], ['b', 'd'], ['x', 'z'], ['z', '']);
  assert.deepEqual([covers('a', 'e'), covers('a', 'e\0'), covers('a', 'y')], [true, false, false]);
  assert.deepEqual([covers('x', 'z\0'), covers('z'), covers('z\0')], [true, true, false]);
});

test('only a grant without an end covers a request without an end', () => {
  const covers = union(['a', 'c'], ['m', '\0'], ['n', 'o']);
  assert.deepEqual(
    [covers('a', '\0'), covers('m', '\0'), covers('n', '\0'), covers('z', 'zz')],
    [false, true, true, true],
  );
  assert.deepEqual([covers('l', '\0'), covers('\xff\xff')], [false, true]);
});

test("the start of an inverted interval decides, as far as etcd's search finds it", () => {
  const covers = union(['b', 'd'], ['f', 'h']);
  assert.deepEqual([covers('c', 'c'), covers('b', 'a'), covers('g', 'c'), covers('e', 'b')], [true, true, true, false]);
  assert.equal(covers('a', 'a'), false);
  // The root of the tree starts at b, so the search does not go below it.
  assert.equal(covers('g', 'b'), false);
  // With a third grant, the second one is the root.
  const three = union(['b', 'd'], ['f', 'h'], ['k', 'm']);
  assert.deepEqual([three('l', 'f'), three('l', 'g'), three('g', 'a'), three('c', 'a')], [false, true, true, true]);
  // An empty interval is inverted too, and an invalid grant at the root ends its search.
  assert.equal(union(['c', 'a'], ['b', 'd'])('c', 'c'), false);
});

test('empty grants cover nothing', () => {
  const covers = union(['b', 'a'], ['c', 'c']);
  assert.deepEqual([covers('a'), covers('b'), covers('c')], [false, false, false]);
});

test('a range end that only begins with the byte 0 is an end', () => {
  const covers = union(['\0', '\0b']);
  assert.deepEqual([covers('\0a'), covers('\0b'), covers('a')], [true, false, false]);
});
