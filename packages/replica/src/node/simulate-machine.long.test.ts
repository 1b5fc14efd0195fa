import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { structuredCodec } from '../index.ts';
import { SimulationError, simulateMachine } from './simulate-machine.ts';

type Item = { key: number; count: number };

/** Counts the commands for each key, and deletes a key at its third one. */
class Tally {
  items = new Map<number, Item>();

  apply(key: number, _position: number): unknown {
    const count = (this.items.get(key)?.count ?? 0) + 1;
    return count === 3 ? this.items.delete(key) : this.items.set(key, { key, count }).size;
  }

  snapshot(): unknown {
    return this.items.values();
  }

  async restore(records: unknown): Promise<void> {
    this.items.clear();
    await this.addAll(records);
  }

  async addAll(records: unknown): Promise<void> {
    for await (const item of records as AsyncIterable<Item>) this.items.set(item.key, item);
  }
}

type Change = Partial<Tally> & ThisType<Tally & { total?: number }>;
const command = (random: () => number) => Math.floor(random() * 8);
const run = (change: Change, more = {}) =>
  simulateMachine({ seed: 1, machine: () => Object.assign(new Tally(), change), command, ...more });

test('a right machine passes under all kinds of faults, and the same seed gives the same run', async () => {
  const summary = await run({});
  assert.ok(summary.crashes > 0 && summary.partitions > 0 && summary.restores > 0, JSON.stringify(summary));
  assert.deepEqual(await run({}), summary);
});

test('right machines pass with each form of snapshot', async () => {
  const forms: Change[] = [
    {
      snapshot() {
        return [...this.items.values()];
      },
    },
    {
      snapshot() {
        return Readable.from([...this.items.values()]);
      },
    },
    {
      async *snapshot() {
        for (const item of [...this.items.values()]) yield await setImmediate(item);
      },
    },
    {
      snapshot() {
        return this.items;
      },
      async restore(items) {
        this.items = await setImmediate(items as Tally['items']);
      },
    },
  ];
  for (const [seed, form] of forms.entries())
    assert.equal((await run(form, { seed, commands: 60, codec: structuredCodec })).commands, 60);
});

test('the report names the first command after which nodes differ', async () => {
  for (const impure of [() => Date.now(), () => new Date().getFullYear(), Math.random]) {
    let culprit: number | undefined;
    const change: Change = {
      apply(key, position) {
        if (position === 17) culprit = key;
        this.items.set(key, { key, count: position === 17 ? impure() : 0 });
      },
    };
    const error = await run(change).catch((thrown) => thrown);
    assert.ok(error instanceof SimulationError);
    assert.deepEqual([error.seed, error.position, error.command, error.nodes.length], [1, 17, culprit, 2]);
    assert.match(error.message, /after command 17, \d: the states differ.*time.*\nvalue\[\d]\['count']: /);
  }
});

const countsInField: Change = {
  apply() {
    this.total = (this.total ?? 0) + 1;
    return this.total;
  },
};
const yieldsLiveItems: Change = {
  *snapshot() {
    yield* this.items.values();
  },
};
const changesInPlace: Change = {
  apply(key) {
    const item = this.items.get(key) ?? { key, count: 0 };
    item.count++;
    this.items.set(key, item);
  },
};
const storesState = { storedPosition: () => ({ position: 0, instance: '' }) };
const yieldsLiveItemsLater: Change = {
  async *snapshot() {
    yield* this.items.values();
  },
};

test('a machine passes that changes its items in place, or yields them without a copy', async () => {
  for (const change of [changesInPlace, { ...changesInPlace, ...yieldsLiveItems }])
    for (const seed of [1, 2]) assert.ok((await run(change, { seed })).restores > 0);
});

const failsAtFifth: Change = { apply: (_, position) => assert.ok(position < 5, 'broken') };

const faults: [string, Change, RegExp][] = [
  ['the time in a result', { apply: () => Date.now() }, /command 1, .*results differ/],
  ['state that machines share', { items: new Map() }, /outside of its machine/],
  ['a field that the snapshot omits', countsInField, /snapshot may omit/],
  ['a restore that keeps old items', { restore: Tally.prototype.addAll }, /restore must replace/],
  ['an asynchronous generator without a copy', yieldsLiveItemsLater, /the states differ|show later commands/],
  ['a generator without a copy in a stored machine', { ...yieldsLiveItems, ...storesState }, /show later commands/],
  ['an apply that throws', failsAtFifth, /command 5, .*apply has failed: broken/],
  ['a snapshot that JSON cannot store', { snapshot: () => new Set() }, /before the first command.*type Set/],
];
for (const [name, change, message] of faults) {
  test(`the simulation finds ${name}`, async () => {
    for (const seed of [1, 2]) await assert.rejects(run(change, { seed }), { name: 'SimulationError', message });
  });
}

test('mistyped options and commands are named', async () => {
  for (const [name, more] of [
    ['an unknown option', { seeds: 3 }],
    ['no seed', { seed: undefined }],
    ['a machine instead of a function', { machine: new Tally() }],
    ['a bigint as a command', { command: () => 1n }],
  ] as const) {
    await assert.rejects(run({}, more), { code: 'replica/invalid-argument' }, name);
  }
});
