import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SliceScheduler } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { ParseQueue } from './parse-queue.ts';

test('free turns follow a long text, even an invalid one, and a short text does not wait for them', async () => {
  let turn = 0;
  const queue = new ParseQueue(new SliceScheduler(new NodeClock(), { beforeWork: () => turn++ }));
  const invalid = assert.rejects(queue.run(1_000_000, () => JSON.parse('{')));
  const [long, short] = await Promise.all([queue.run(1_000_000, () => turn), queue.run(20_000, () => turn), invalid]);
  assert.ok(short <= 2 && long > 10, `the short text ran in turn ${short}, and the long one in turn ${long}`);
});
