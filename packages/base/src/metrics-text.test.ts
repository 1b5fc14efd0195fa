import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bucketsOf, parseMetrics, quantileBetween } from './metrics-text.ts';

test('wanted metrics are read with their labels', () => {
  const text = '# HELP a b\na{x="1",y="q\\"}\\n"} 2.5 1700000000\nb 1e+06\na +Inf\nabc 3\n';
  const a = [
    { labels: { x: '1', y: 'q"}\n' }, value: 2.5 },
    { labels: {}, value: Number.POSITIVE_INFINITY },
  ];
  const b = [{ labels: {}, value: 1e6 }];
  assert.deepEqual(parseMetrics(text, new Set(['a', 'b'])), new Map(Object.entries({ a, b })));
});

test('a quantile counts only what was observed between two readings', () => {
  const buckets = (...counts: number[]) =>
    bucketsOf(['0.1', '0.2', '+Inf'].map((le, index) => ({ labels: { le }, value: counts[index] ?? 0 })));
  assert.equal(quantileBetween(buckets(10, 10, 10), buckets(10, 10, 10), 0.99), undefined);
  assert.equal(quantileBetween(buckets(10, 10, 10), buckets(10, 20, 20), 0.5), 0.1 + (0.2 - 0.1) / 2);
  assert.equal(quantileBetween(buckets(0, 0, 0), buckets(0, 0, 5), 0.99), 0.2);
});
