import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nextBelow, SeededRandom } from '@quorate/base';
import type { KeySelector, KeySpace, KeyValue } from '../index.ts';
import { startClients } from '../testing/start-clients.ts';

const seed = Number(process.env.QUORATE_SEED ?? 1);
const keys = [[0], [97], [97, 0], [97, 0, 0], [97, 98], [98], [255], [255, 255]].map((key) => Uint8Array.from(key));

const pairsOf = (entries: readonly KeyValue[]) => entries.map(({ key, keyBytes, value }) => [keyBytes ?? key, value]);
const contents = async (space: KeySpace) => pairsOf(await space.range({ prefix: '' }).toArray());

test('random calls of `tx` have the same results as the calls of a client', async (t) => {
  const [{ client }, { client: twin }] = [await startClients(t), await startClients(t)];
  const random = new SeededRandom(seed);
  const pick = <Item>(items: readonly Item[]) => items[nextBelow(random, items.length)] as Item;
  for (let round = 0; round < 15; round++) {
    const message = `round ${round}; repeat it with QUORATE_SEED=${seed}`;
    await client.atomically(async (tx) => {
      for (let step = 0; step < 10; step++) {
        const [prefix, key, value] = [pick(['', '', 'a']), pick(keys), `${round}.${step}`];
        const [ours, theirs] = [tx.namespace(prefix), twin.namespace(prefix)];
        if (nextBelow(random, 3) > 0) await Promise.all([ours.put(key, value), theirs.put(key, value)]);
        else {
          const ranges = [{ prefix: pick([key, '']) }, { from: key }, { from: key, to: pick(keys) }];
          const selector = pick<KeySelector>([key, ...ranges]);
          await Promise.all([ours.delete(selector), theirs.delete(selector)]);
        }
        const read = pick(keys);
        assert.equal((await ours.get(read))?.value, (await theirs.get(read))?.value, message);
        const range = pick<KeySelector>([read, { prefix: read }, { from: read }, { from: read, to: pick(keys) }]);
        const expected = await theirs.range(range).toArray();
        assert.deepEqual(pairsOf(await ours.range(range)), pairsOf(expected), message);
        assert.equal(await ours.count(range), expected.length, message);
      }
    });
    assert.deepEqual(await contents(client), await contents(twin), message);
  }
});
