import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '@quorate/base';
import type { ProposalOutcome } from './outcomes.ts';
import { WaitingCalls } from './waiting-calls.ts';

class Call implements ProposalOutcome<number, string> {
  failure: string | undefined;
  applied(): void {}
  failed(failure: string): void {
    assert.equal(this.failure, undefined, 'failed once');
    this.failure = failure;
  }
}

test('waiting calls behave as a map from sequences to calls', () => {
  for (let seed = 1; seed <= 4; seed++) {
    const random = new SeededRandom(seed);
    const waiting = new WaitingCalls<number, string>(1e9);
    const reference = new Map<number, Call>();
    let next = 0;
    for (let step = 0; step < 20_000; step++) {
      if (random.nextUint32() % 100 < (step % 10_000 < 5000 ? 60 : 40)) {
        next += 1 + (random.nextUint32() % 3);
        const call = new Call();
        waiting.add(next, call, step);
        reference.set(next, call);
      } else {
        const sequence = random.nextUint32() % (next + 2);
        assert.equal(waiting.has(sequence), reference.has(sequence), `seed ${seed} step ${step}`);
        assert.equal(waiting.remove(sequence), reference.get(sequence), `seed ${seed} step ${step}`);
        reference.delete(sequence);
        const [oldest] = reference.keys();
        if (oldest !== undefined && random.nextUint32() % 2 === 0) {
          assert.equal(waiting.remove(oldest), reference.get(oldest), `seed ${seed} step ${step}`);
          reference.delete(oldest);
        }
      }
      assert.equal(waiting.size, reference.size);
    }
    waiting.failAll('stopped');
    for (const call of reference.values()) assert.equal(call.failure, 'stopped');
    assert.equal(waiting.size, 0);
  }
});

test('only calls that have waited long enough time out', () => {
  const waiting = new WaitingCalls<number, string>(100);
  const calls = [new Call(), new Call(), new Call()];
  for (const [i, call] of calls.entries()) waiting.add(i * 5, call, i * 60);
  waiting.remove(0);
  waiting.expire(159, () => 'timeout');
  assert.deepEqual(
    calls.map((call) => call.failure),
    [undefined, undefined, undefined],
  );
  waiting.expire(160, () => 'timeout');
  assert.deepEqual(
    calls.map((call) => call.failure),
    [undefined, 'timeout', undefined],
  );
  assert.equal(waiting.size, 1);
});
