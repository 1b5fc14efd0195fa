import assert from 'node:assert/strict';
import { test } from 'node:test';
import { electionMs, withNodes } from '../testing/scripted-nodes.ts';
import { commandDigest } from './state-digest.ts';

for (const [source, snapshotEvery] of [
  ['snapshot', 1],
  ['log', 100],
] as const) {
  test(
    `another command with a used clientId fails, also after a restart from the ${source}`,
    withNodes(1, async (nodes) => {
      const [order, key] = [{ item: 'tea', count: 1 }, { clientId: 'till' }];
      for (const _ of ['first start', 'restart']) {
        const node = await nodes.start(1, { snapshotEvery });
        assert.equal(await node.propose(order, key), 1);
        await assert.rejects(node.propose({ ...order, count: 2 }, key), { code: 'replica/other-command' });
        assert.equal(await node.propose({ count: 1, item: 'tea' }, key), 1);
        assert.deepEqual(await node.list(), [order]);
        await nodes.delay(electionMs);
        await node.stop();
      }
    }),
  );
}

test('commands whose class hides their content are compared by their bytes', () => {
  const digestOf = (command: unknown, byte: number) => commandDigest(command, Uint8Array.of(byte));
  assert.notEqual(digestOf([new URL('http://a')], 1), digestOf([new URL('http://b')], 2));
  assert.equal(digestOf([new Map([[1, new Date(0)]])], 1), digestOf([new Map([[1, new Date(0)]])], 2));
});

test('the digest of a command stays the same in every release, because logs and snapshots store it', () => {
  assert.equal(commandDigest({ item: 'tea', counts: [1, 2.5, null] }, new Uint8Array(0)), 25_109_531);
});
