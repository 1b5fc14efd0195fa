import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EndpointChooser } from './endpoint-chooser.ts';

const measured = (figures: Record<string, number | number[]>) =>
  new Map(Object.entries(figures).map(([url, ms]) => [url, [ms].flat()]));
const choice = (figures: Record<string, number | number[]>) => new EndpointChooser().choose('a', measured(figures), 0);

test('the client leaves an endpoint that is twice as slow and 20 ms slower, for the fastest one', () => {
  assert.equal(choice({ a: 21, b: 5, c: 1 }), 'c');
  assert.equal(choice({ a: 200, b: Infinity, c: 100 }), 'c');
  assert.equal(choice({ a: 20, b: 1 }), undefined);
  assert.equal(choice({ a: 199, b: 100 }), undefined);
});

test('equally slow endpoints, a short delay and failed probes cause no move', () => {
  assert.equal(choice({ a: 300, b: 300 }), undefined);
  assert.equal(choice({ a: [900, 900, 1, 1, 1], b: 1 }), undefined);
  assert.equal(choice({ a: 300, b: [1, Infinity, Infinity] }), undefined);
  assert.equal(choice({ a: Infinity, b: 1 }), undefined);
});

test('the client returns only when the endpoint is about as fast as the fastest one', () => {
  const chooser = new EndpointChooser();
  assert.equal(chooser.isDue(1, 0), false);
  assert.equal(chooser.choose('a', measured({ a: 50, b: 2 }), 0), 'b');
  assert.equal(chooser.isDue(1, 10_000), true);
  assert.equal(chooser.choose('b', measured({ a: 15, b: 2 }), 10_000), undefined);
  assert.equal(chooser.choose('b', measured({ a: 12, b: 2 }), 20_000), 'a');
  assert.equal(chooser.isDue(1, 1e9), false);
});

test('the client forgets an endpoint that was removed', () => {
  const chooser = new EndpointChooser();
  chooser.choose('a', measured({ a: 50, b: 2, c: 3 }), 0);
  assert.equal(chooser.choose('b', measured({ b: 2, c: 3 }), 10_000), undefined);
  assert.equal(chooser.isDue(1, 1e9), false);
});

test('the pauses grow if the slowness follows the client, and are short again after a calm time', () => {
  const chooser = new EndpointChooser();
  let current = 'a';
  const leftSeconds: number[] = [];
  const run = (from: number, to: number) => {
    for (let second = from; second < to; second++) {
      if (!chooser.isDue(100, second * 1_000)) continue;
      current = chooser.choose(current, measured({ a: 1, b: 1, [current]: 100 }), second * 1_000) ?? current;
      if (current === 'b') leftSeconds.push(second);
    }
  };
  run(0, 1_900);
  run(5_000, 5_030);
  assert.deepEqual(leftSeconds, [0, 15, 40, 85, 170, 335, 660, 1_265, 1_870, 5_005, 5_020]);
});
