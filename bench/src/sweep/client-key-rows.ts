import assert from 'node:assert/strict';
import { bytes, json, type StandardSchema, storedJson } from '@quorate/client';
import { burst, type ClientRow, methodsOf } from './client-row.ts';
import { repeat, times } from './repeat.ts';
import type { Scene } from './scene.ts';

interface Inventory {
  count: number;
  items: { name: string; amount: number }[];
}

/** Returns a copy of its input, as the libraries for schemas do. */
const inventory: StandardSchema<Inventory, Inventory> = {
  '~standard': {
    version: 1,
    vendor: 'sweep',
    validate(input) {
      const { count, items } = input as Inventory;
      return { value: { count, items: items.map(({ name, amount }) => ({ name, amount })) } };
    },
  },
};

const inventoryOf = (items: number): Inventory => ({
  count: 0,
  items: times(items, (i) => ({ name: `item-${i}`, amount: i })),
});

const increment = (text = '0'): string => String(Number(text) + 1);

async function countItems(items: AsyncIterable<unknown>): Promise<number> {
  let count = 0;
  for await (const _item of items) count++;
  return count;
}

/** Returns a row that reads all keys. `read` returns their number. */
const readRow = (
  name: string,
  covers: readonly string[],
  read: (...args: Parameters<ClientRow['setUp']>) => Promise<number>,
): ClientRow => ({
  name,
  covers,
  size: 1000,
  async setUp(client, scene) {
    await scene.fill(scene.size);
    return { run: async () => assert.equal(await read(client, scene), scene.size) };
  },
});

const all = ({ prefix }: Scene): { prefix: string } => ({ prefix });

export const keyRows: readonly ClientRow[] = [
  {
    name: 'put',
    covers: ['KeySpace.put'],
    size: 100,
    setUp: (client, scene) => ({
      run: () => repeat(scene.size, (i) => client.put(scene.keyText(i), scene.valueText())),
    }),
  },
  {
    name: 'get, all at once',
    covers: ['KeySpace.get'],
    size: 300,
    async setUp(client, scene) {
      await scene.fill(scene.size);
      return { run: () => burst(scene.size, async (i) => assert.ok(await client.get(scene.keyText(i)))) };
    },
  },
  {
    name: 'delete single keys',
    covers: ['KeySpace.delete'],
    size: 100,
    setUp: (client, scene) => ({
      prepare: () => scene.fill(scene.size),
      run: () => repeat(scene.size, async (i) => assert.equal((await client.delete(scene.keyText(i))).deleted, 1)),
    }),
  },
  {
    name: 'delete a range with its previous values',
    covers: ['KeySpace.delete'],
    size: 500,
    setUp: (client, scene) => ({
      prepare: () => scene.fill(scene.size),
      run: async () => assert.equal((await client.delete(all(scene), { previous: true })).previous.length, scene.size),
    }),
  },
  readRow('count', ['KeySpace.count'], (client, scene) => client.count(all(scene))),
  readRow('range as an array', ['KeySpace.range', 'RangeQuery.toArray'], async (client, scene) => {
    return (await client.range(all(scene)).toArray()).length;
  }),
  readRow('range by the key', ['RangeQuery.[Symbol.asyncIterator]'], (client, scene) =>
    countItems(client.range(all(scene))),
  ),
  readRow('range by the page, without values', ['RangeQuery.pages'], async (client, scene) => {
    let count = 0;
    for await (const page of client.range(all(scene), { keysOnly: true }).pages()) count += page.length;
    return count;
  }),
  readRow('range in descending order', ['KeySpace.range'], async (client, scene) => {
    return (await client.range(all(scene), { order: 'descending' }).toArray()).length;
  }),
  readRow('range of bytes in a namespace', methodsOf('KeySpace', 'namespace', 'withValues'), async (client, scene) => {
    return (await client.namespace(scene.prefix).withValues(bytes).range({ prefix: '' }).toArray()).length;
  }),
  {
    name: 'put and get a longer text',
    covers: methodsOf('KeySpace', 'put', 'get'),
    size: 100_000,
    setUp(client, scene) {
      const text = ''.padEnd(scene.size, `${scene.valueText()}ä`);
      return {
        async run() {
          await client.put(scene.keyText(0), text);
          assert.equal((await client.get(scene.keyText(0)))?.value.length, scene.size);
        },
      };
    },
  },
  {
    name: 'put and get larger JSON with a schema',
    covers: ['json', 'storedJson'],
    size: 200,
    setUp(client, scene) {
      const [key, value] = [scene.keyText(0), inventoryOf(scene.size)];
      const spaces = [json(inventory), storedJson(inventory)].map((codec) => client.withValues<Inventory>(codec));
      return {
        async run() {
          for (const space of spaces) {
            await space.put(key, value);
            assert.equal((await space.get(key))?.value.items.length, scene.size);
          }
        },
      };
    },
  },
  {
    name: 'update larger JSON with a schema',
    covers: methodsOf('KeySpace', 'update', 'updateStored'),
    size: 200,
    async setUp(client, scene) {
      const [key, space] = [scene.keyText(0), client.withValues(json(inventory))];
      await space.put(key, inventoryOf(scene.size));
      const change = (value = inventoryOf(0)): Inventory => ({
        count: value.count + 1,
        items: value.items.toReversed(),
      });
      return {
        async run() {
          assert.equal((await space.update(key, change)).value.items.length, scene.size);
          await space.updateStored(key, change);
        },
      };
    },
  },
  {
    name: 'update different keys',
    covers: ['KeySpace.update'],
    size: 50,
    setUp: (client, scene) => ({ run: () => repeat(scene.size, (i) => client.update(scene.keyText(i), increment)) }),
  },
  {
    name: 'update one key, all at once',
    covers: ['KeySpace.update'],
    size: 20,
    setUp: (client, scene) => ({
      prepare: () => client.delete(scene.keyText(0)),
      async run() {
        const results = await burst(scene.size, () => client.update(scene.keyText(0), increment));
        assert.equal(results.at(-1)?.value, String(scene.size));
      },
    }),
  },
];
