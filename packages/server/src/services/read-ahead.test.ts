import assert from 'node:assert/strict';
import { test } from 'node:test';
import { collectBytes, finishSteps, JoinedSource, nextBelow, SeededRandom } from '@quorate/base';
import { ReadAhead } from './read-ahead.ts';

test('a reader gets all bytes in order, however its reads and the reading ahead alternate', () => {
  const whole = Buffer.from(Uint8Array.from({ length: 2_000_000 }, (_, i) => i % 251));
  const shared = new Uint8Array(whole.length);
  for (let seed = 0; seed < 10; seed++) {
    const [random, parts] = [new SeededRandom(seed), new JoinedSource([whole])];
    const read = (bytesMax: number) => {
      const bytes = parts.read(nextBelow(random, 4) === 0 ? 0 : bytesMax);
      shared.set(bytes);
      return shared.subarray(0, bytes.length);
    };
    const source = new ReadAhead({ length: whole.length, read, reopen: () => parts.reopen() });
    const steps = source.readRest(() => false);
    for (let position = 0; position < whole.length;) {
      if (nextBelow(random, 3) === 0) steps.next();
      const bytes = source.read(nextBelow(random, 200_000));
      assert.ok(whole.subarray(position, position + bytes.length).equals(bytes), `seed ${seed}`);
      position += bytes.length;
    }
    assert.equal(source.leftBytes, 0);
  }
});

test('a second source that opens during the move does not need the inner source later', () => {
  const whole = Buffer.alloc(1_000_000, 'abc');
  const inner = new JoinedSource([whole]);
  const source = new ReadAhead({ length: whole.length, read: (max) => inner.read(max), reopen: () => assert.fail() });
  source.readRest(() => false).next();
  for (const one of [source.reopen(), source]) assert.ok(whole.equals(finishSteps(collectBytes(one))));
});
