import assert from 'node:assert/strict';
import { test } from 'node:test';
import { exponentialBounds } from '@quorate/base';
import { formatGoFloat, labelLengthMax, MetricsRegistry, seriesMax } from './registry.ts';

test('expose writes counters, gauges and histograms in the text format', () => {
  const registry = new MetricsRegistry();
  registry.counter('b_total', 'Things.', { kind: 'a"b' }).add(2);
  registry.gauge('a', 'Level.').set(2_147_483_648);
  const histogram = registry.histogram('c_seconds', 'Time.', exponentialBounds(0.5, 2, 2));
  for (const value of [0.1, 0.7]) histogram.observe(value);
  histogram.observe(5, 2);
  assert.equal(
    registry.expose(),
    [
      '# HELP a Level.',
      '# TYPE a gauge',
      'a 2.147483648e+09',
      '# HELP b_total Things.',
      '# TYPE b_total counter',
      'b_total{kind="a\\"b"} 2',
      '# HELP c_seconds Time.',
      '# TYPE c_seconds histogram',
      'c_seconds_bucket{le="0.5"} 1',
      'c_seconds_bucket{le="1"} 2',
      'c_seconds_bucket{le="+Inf"} 4',
      'c_seconds_sum 10.8',
      'c_seconds_count 4',
      '',
    ].join('\n'),
  );
});

test('the same name and labels return the same metric', () => {
  const registry = new MetricsRegistry();
  registry.counter('x', '').add(1);
  registry.counter('x', '').add(1);
  assert.match(registry.expose(), /^x 2$/m);
});

test('formatGoFloat formats numbers like Go', () => {
  for (const [value, text] of [
    [1, '1'],
    [0.001, '0.001'],
    [1_048_576, '1.048576e+06'],
    [100_000, '100000'],
    [0.00001, '1e-05'],
    [Infinity, '+Inf'],
  ] as const) {
    assert.equal(formatGoFloat(value), text, String(value));
  }
});

test('a family has a limited number of series, and long labels are cut', () => {
  const registry = new MetricsRegistry();
  for (let i = 0; i < seriesMax + 10; i++) registry.counter('c', 'help', { id: `${i}` }).add(1);
  registry.counter('c', 'help', { id: '0' }).add(1);
  registry.gauge('g', 'help', { id: 'x'.repeat(100_000) }).set(1);
  const lines = registry.expose().split('\n');
  assert.equal(lines.filter((line) => line.startsWith('c{')).length, seriesMax + 1);
  for (const line of ['c{id="0"} 2', 'c{id="other"} 10', `g{id="${'x'.repeat(labelLengthMax - 1)}…"} 1`])
    assert.ok(lines.includes(line), line);
});
