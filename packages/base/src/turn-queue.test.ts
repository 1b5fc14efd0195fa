import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from './testing/manual-clock.ts';
import { TurnQueue } from './turn-queue.ts';

test('a turn runs tasks up to its size, and their owners take turns', () => {
  const clock = new ManualClock();
  const turns = new TurnQueue(clock, 1_000_000);
  const served: string[] = [];
  const send = (owner: object, name: string) => {
    const serve = () => {
      served.push(name);
      turns.count(600_000);
    };
    if (turns.hasTime) serve();
    else turns.wait(owner, serve);
  };
  const [busy, other] = [{}, {}];
  for (const name of ['a', 'b', 'c', 'd', 'e']) send(busy, name);
  send(other, 'x');
  for (const expected of ['ab', 'abcx', 'abcxde']) {
    assert.equal(served.join(''), expected);
    clock.turn();
  }
});
