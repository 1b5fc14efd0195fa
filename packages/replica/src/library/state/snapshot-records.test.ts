import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Slice } from '@quorate/base';
import { structuredCodec } from '../../node/structured-codec.ts';
import { StoredList } from '../../node/testing/stored-list.ts';
import type { Codec } from '../api.ts';
import { jsonCodec } from '../format/json-codec.ts';
import { decodeValue } from '../format/values.ts';
import { electionMs, withNodes } from '../testing/scripted-nodes.ts';
import { detachAll, isIsolated, LiveRecords } from './snapshot-records.ts';

const usedUp = new Slice({ nowMs: () => 0 }, 0);
const endless = new Slice({ nowMs: () => 0 }, Infinity);
const liveOf = (codec: Codec, records: Iterator<unknown>) => new LiveRecords(codec, records, records.next());

function readAll(codec: Codec, live: LiveRecords): unknown[] {
  const values: unknown[] = [];
  for (let item = live.next(); item !== undefined; item = live.next())
    values.push(decodeValue(codec, item, 'snapshot'));
  return values;
}

test('records are copied slice by slice, and later changes in place do not reach the copies', () => {
  class Account {
    cents = 1;
  }
  for (const codec of [jsonCodec, structuredCodec]) {
    const [flat, nested, account, inner] = [{ cents: 1 }, { cents: 1 }, new Account(), new Account()];
    const [bytes, odd] = [Uint8Array.of(1), JSON.parse('{"__proto__":{"cents":1}}')];
    const records = ['read', flat, { list: [nested] }, account, [{ inner }], bytes, odd, undefined, null];
    const live = liveOf(codec, records.values());
    const expected = readAll(codec, liveOf(codec, records.values())).slice(1);
    const open = new Set([live]);
    live.next();
    let slices = 0;
    while (!detachAll(open, usedUp)) slices++;
    for (const each of [flat, nested, account, inner, ...Object.values<Account>(odd)]) each.cents++;
    bytes.fill(2);
    records.push('later');
    assert.deepEqual([slices, open.size, readAll(codec, live)], [8, 0, expected]);
  }
});

test('a record that cannot be stored fails the snapshot, and not the command that waits', () => {
  const cycle: unknown[] = [];
  cycle.push(cycle, cycle);
  for (const record of [cycle, { at: new Date(0) }, { cents: Number.NaN }]) {
    const live = liveOf(jsonCodec, [record].values());
    assert.equal(live.detach(endless), true);
    assert.throws(() => live.next(), /JSON cannot store/);
  }
});

test('only asynchronous records, and the generator of a machine that stores its state, are not copied', () => {
  const [machine, stored] = [new StoredList(), Object.assign(new StoredList(), { storedPosition: assert.fail })];
  const snapshots = [[].values(), new Map().values().map(String), (function* () {})(), (async function* () {})()];
  const kinds = [machine, stored].map((each) => snapshots.map((snapshot) => isIsolated(each, snapshot)));
  assert.deepEqual(kinds, [
    [false, false, false, true],
    [false, false, true, true],
  ]);
});

/** Each command adds a cent to every account, in place. The accounts fill several frames of a snapshot. */
class Accounts extends StoredList {
  private readonly recordsOf: (items: unknown[]) => Iterator<unknown>;

  constructor(recordsOf: (items: unknown[]) => Iterator<unknown>) {
    super(Array.from({ length: 12 }, () => ({ cents: 0, note: 'x'.repeat(50_000) })));
    this.recordsOf = recordsOf;
  }

  get cents(): number[] {
    return [...new Set((this.items as { cents: number }[]).map(({ cents }) => cents))];
  }

  override apply(): number {
    for (const account of this.items as { cents: number }[]) account.cents++;
    return 0;
  }

  override snapshot(): unknown[] {
    // @ts-expect-error A machine may return an iterator, but the type of StoredList allows only an array.
    return this.recordsOf(this.items);
  }

  override async restore(records: unknown): Promise<void> {
    this.items = [];
    for await (const record of records as AsyncIterable<unknown>) this.items.push(record);
  }
}

for (const [kind, recordsOf] of Object.entries({
  iterator: (items: unknown[]) => items.values(),
  *generator(items: unknown[]) {
    yield* items;
  },
})) {
  test(
    `a machine that changes the records of its ${kind} in place has each command once after a restart and a recovery`,
    withNodes(1, async (nodes) => {
      const node = await nodes.start(1, { machine: new Accounts(recordsOf), snapshotEvery: 5 });
      await node.propose(0);
      const backup = node.backup('/backup');
      for (let i = 1; i < 20; i++) await node.propose(i);
      await nodes.delay(electionMs);
      assert.ok(node.status().snapshotIndex > 0);
      await node.stop();
      const [restarted, recovered] = [new Accounts(recordsOf), new Accounts(recordsOf)];
      const again = await nodes.start(1, { machine: restarted });
      assert.deepEqual(await again.read(() => restarted.cents), [20]);
      await again.stop();
      await nodes.recover(1, '/backup', { machine: recovered, dataDir: '/recovered' });
      assert.deepEqual(recovered.cents, [(await backup).position]);
    }),
  );
}
