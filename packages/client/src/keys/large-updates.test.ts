import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { utf8ToBytes } from '@quorate/base';
import { beginUpdate, json } from './codecs.ts';
import type { StandardSchema } from './schema.ts';

interface Item {
  name: string;
  amount?: number;
}

/** Drops unknown fields, and has a default for the amount. */
const schema: StandardSchema<Item[]> = {
  '~standard': {
    version: 1,
    vendor: 'test',
    validate: (input) => ({ value: (input as Item[]).map(({ name, amount = 5 }) => ({ name, amount })) }),
  },
};

interface Case {
  readonly item: object;
  readonly change: (items: Item[]) => Item[];
}

const cases: Record<string, Case> = {
  'keeps copies of half of many equal items': {
    item: { name: 'a', amount: 1 },
    change: (items) => items.slice(items.length / 2).map((item) => ({ ...item })),
  },
  'removes a field with a default from items with unknown fields': {
    item: { name: 'a', amount: 1, unknown: 1 },
    change(items) {
      for (const item of items) delete item.amount;
      return items;
    },
  },
};

/** A comparison of values calls `JSON.stringify`, and a search among paths calls that or `slice`. */
function stepsOf(t: TestContext, { item, change }: Case, length: number): number {
  const update = beginUpdate(json(schema), utf8ToBytes(JSON.stringify(Array.from({ length }, () => item))));
  const changed = change(update.given ?? []);
  const { slice } = Array.prototype;
  const [stringify, countedSlice] = [t.mock.method(JSON, 'stringify'), t.mock.fn(slice)];
  // `mock.method` rejects arrays, and the prototype is one.
  Array.prototype.slice = countedSlice;
  try {
    update.encode(changed);
  } finally {
    Array.prototype.slice = slice;
    stringify.mock.restore();
  }
  return stringify.mock.callCount() + countedSlice.mock.callCount();
}

for (const [name, one] of Object.entries(cases)) {
  test(`the steps of an update that ${name} are proportional to the items`, (t) => {
    const [few, many] = [stepsOf(t, one, 10), stepsOf(t, one, 60)];
    assert.ok(many <= 7 * few, `${few} and ${many} steps`);
  });
}
