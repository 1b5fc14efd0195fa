import assert from 'node:assert/strict';
import { test } from 'node:test';
import { finishSteps, latin1FromBytes, latin1ToBytes, nextBelow, SeededRandom } from '@quorate/base';
import { type KeyEnd, KeyIndex, openEnd, restoreBatchMax } from './key-index.ts';
import { ReferenceIndex, type Revision } from './testing/reference-index.ts';

const seed = Number(process.env.QUORATE_SEED ?? 1);
const textOf = ({ main, sub, tombstone }: Revision) => `${main}_${sub}${tombstone ? 't' : ''}`;
/** The index must read only the given part of an array. */
const framed = (key: string) => [latin1ToBytes(`<<<${key}>>`), 3, 3 + key.length] as const;
const numbered = (i: number) => `k${String(i).padStart(5, '0')}`;

/** Makes the same changes in an index and in its reference model. */
class Twins {
  readonly index = new KeyIndex(seed);
  readonly reference = new ReferenceIndex();
  current = 1;
  compacted = 1;

  change(key: string, sub: number, wantsDelete: boolean): void {
    const { index, reference, current: main } = this;
    const revisions = reference.keys.get(key) ?? [];
    const id = index.find(...framed(key));
    const tombstone = wantsDelete && revisions.at(-1)?.tombstone === false;
    if (tombstone) index.delete(id, main, sub);
    else if (id === 0) index.putNew(...framed(key), main, sub);
    else index.put(id, main, sub);
    revisions.push({ main, sub, tombstone });
    reference.keys.set(key, revisions);
  }

  compact(revision: number): void {
    const { index, reference } = this;
    this.compacted = revision;
    const [dropped, removed, before] = [[] as string[], [] as string[], [...reference.keys.keys()]];
    const sink = {
      drop: (main: number, sub: number, tombstone: boolean) => dropped.push(textOf({ main, sub, tombstone })),
    };
    const onRemoved = (id: number) => removed.push(index.keyText(id));
    for (let from = 1; from !== 0;) {
      const next = index.compactIds(from, 7, revision, sink, onRemoved);
      assert.equal(next, from + 7 < index.idEnd ? from + 7 : 0);
      from = next;
    }
    while (!index.releaseDropped(2, sink));
    assert.deepEqual(dropped.sort(), reference.compact(revision).map(textOf).sort());
    assert.deepEqual(removed.sort(), before.filter((key) => !reference.keys.has(key)).sort());
  }

  check(): void {
    const { index, reference, current } = this;
    index.verify();
    const live = [...reference.keys.keys()].filter((key) => reference.at(key, current) !== undefined);
    assert.deepEqual([index.keyCount, index.liveCount], [reference.keys.size, live.length]);
    for (const [key, revisions] of reference.keys) {
      const id = index.find(latin1ToBytes(key));
      assert.equal(index.hasHistory(id), revisions.length > 1 || !live.includes(key));
      const history = live.includes(key) ? revisions.slice(0, -1) : revisions;
      for (let at = this.compacted; at <= current; at += 1 + ((current - at) >> 2)) {
        const expected = reference.at(key, at);
        const found = index.findAt(id, at) ? `${index.foundMain}_${index.foundSub}` : undefined;
        assert.equal(found, expected && textOf(expected));
        const visited: string[] = [];
        index.forEachInHistory(id, at, (main, sub, tombstone) => visited.unshift(textOf({ main, sub, tombstone })) < 3);
        assert.equal(
          visited.join(),
          history
            .filter(({ main }) => main <= at)
            .slice(-3)
            .map(textOf)
            .join(),
        );
      }
      for (const limit of [1, 2, Number.POSITIVE_INFINITY]) {
        const visited: string[] = [];
        index.forEachRevision(id, (main, sub, tombstone) => visited.unshift(textOf({ main, sub, tombstone })) < limit);
        assert.equal(visited.join(), revisions.slice(-limit).map(textOf).join());
      }
    }
  }
}

test('the index has the revisions of its reference model after each of many compactions', () => {
  const random = new SeededRandom(seed);
  for (const keys of [2, 9, 30]) {
    const twins = new Twins();
    for (let round = 0; round < 20; round++) {
      for (let i = nextBelow(random, 70); i >= 0; i--) {
        twins.current++;
        const key = `k${'x'.repeat(nextBelow(random, keys))}`;
        twins.change(key, nextBelow(random, 3), nextBelow(random, 3) === 0);
      }
      twins.check();
      twins.compact(Math.max(twins.compacted, twins.current - nextBelow(random, round % 2 === 0 ? 3 : 60)));
      twins.check();
    }
  }
});

test('a compaction keeps a tombstone of its own revision, also if the same revision creates the key again', () => {
  for (const earlierPuts of [1, 3, 4, 9]) {
    for (const laterPuts of [0, 1]) {
      const twins = new Twins();
      const write = (...deletes: boolean[]) => {
        twins.current++;
        for (const [sub, isDelete] of deletes.entries()) twins.change('a', sub, isDelete);
      };
      for (let i = 0; i < earlierPuts; i++) write(false);
      write(true, false);
      const revision = twins.current;
      for (let i = 0; i < laterPuts; i++) write(false);
      twins.compact(revision);
      twins.check();
    }
  }
});

test('the estimate of the memory separates the current keys from the history that a compaction frees', () => {
  const twins = new Twins();
  const { index } = twins;
  const after = (key: string, isDelete: boolean) => {
    twins.current++;
    twins.change(key, 0, isDelete);
    return [index.bytes, index.historyBytes];
  };
  // A key takes 72 bytes besides its own, and its first two older revisions take 40.
  assert.deepEqual(after('12345678', false), [80, 0]);
  assert.deepEqual(after('123', false), [155, 0]);
  assert.deepEqual(after('12345678', false), [195, 40]);
  assert.deepEqual(after('12345678', true), [195, 120]);
  assert.deepEqual(after('123', false), [235, 160]);
  twins.compact(twins.current);
  assert.deepEqual([index.bytes, index.historyBytes], [75, 0]);
  after('new', false);
  assert.equal(index.idEnd, 3, 'a new key gets the id of a removed key');
});

test('scans and counts cover exactly their interval, wherever it begins and ends in a leaf', () => {
  const index = new KeyIndex(seed);
  const scan = (method: 'scan' | 'scanBackward', start: Uint8Array, end: KeyEnd, limit = Number.POSITIVE_INFINITY) => {
    const ids: number[] = [];
    index[method](start, end, (id) => ids.push(id) < limit);
    return ids.join();
  };
  for (const method of ['scan', 'scanBackward'] as const) assert.equal(scan(method, new Uint8Array(0), openEnd), '');
  const ids = Array.from({ length: 300 }, (_, i) => index.putNew(...framed(numbered(2 * i + 2)), 2, i));
  for (const id of ids) if (id % 3 === 0) index.delete(id, 3, id);
  const bounds = [0, 2, 3, 100, 255, 256, 257, 258, 259, 514, 600, 601, Number.POSITIVE_INFINITY];
  for (const from of bounds.slice(0, -1)) {
    for (const to of bounds) {
      const start = latin1ToBytes(from === 0 ? '' : numbered(from));
      const end = Number.isFinite(to) ? latin1ToBytes(numbered(to)) : openEnd;
      const inside = ids.filter((_, i) => 2 * i + 2 >= from && 2 * i + 2 < to);
      const message = `from ${from} to ${to}`;
      assert.equal(index.countLive(start, end), inside.filter((id) => id % 3 !== 0).length, message);
      assert.equal(scan('scan', start, end), inside.join(), message);
      assert.equal(scan('scan', start, end, 2), inside.slice(0, 2).join(), message);
      assert.equal(scan('scanBackward', start, end), inside.toReversed().join(), message);
      assert.equal(scan('scanBackward', start, end, 2), inside.toReversed().slice(0, 2).join(), message);
      const batch: number[] = [];
      const next = index.scanBatch(start, end, 2, (id) => batch.push(id));
      assert.deepEqual([batch, next && index.find(next)], [inside.slice(0, 2), inside[2]], message);
    }
  }
});

test('a restored index has its keys in order, accepts further keys, and reports its progress in steps', () => {
  const index = new KeyIndex(seed);
  const count = 9000;
  const keyAt = (i: number) => `${'ab'[i % 2]}/shared/${(i * 7919) % count}`;
  const pending: string[] = [];
  let [main, growths] = [1, 0];
  const finish = () => {
    const hasSpace = index.finishBatch((id, place) => assert.equal(index.keyText(id), pending[place]));
    if (!hasSpace) finishSteps(index.growTable());
    growths += hasSpace ? 0 : 1;
    pending.length = 0;
  };
  const restore = (key: string, version: number) => {
    index.restoreRecord(...framed(key), ++main, 1, version === 0 ? 0 : 2, version);
    if (pending.push(key) === restoreBatchMax) finish();
  };
  for (let i = 0; i < count; i++) restore(keyAt(i), 1);
  for (let i = 0; i < count; i += 9) restore(keyAt(i), i % 2 === 0 ? 0 : 7);
  finish();
  assert.equal(growths, 4, 'the table doubles from 1024 to 16384 buckets');
  const shares: number[] = [];
  const pauses = [...index.restoreOrder((share) => shares.push(share))].length;
  index.verify();
  assert.deepEqual([index.keyCount, index.liveCount], [count, count - 500]);
  const updated = index.find(latin1ToBytes(keyAt(9)));
  assert.deepEqual([index.create(updated), index.version(updated), index.sub(updated)], [2, 7, 1]);
  assert.ok(index.findAt(updated, 11) && index.foundMain === 11);
  assert.deepEqual(
    shares,
    shares.toSorted((a, b) => a - b),
  );
  for (let sixth = 0; sixth < 6; sixth++)
    assert.ok(
      shares.some((share) => Math.floor(6 * share) === sixth),
      `${shares}`,
    );
  assert.ok(shares[0] === 0 && shares.every((share) => share <= 1) && pauses >= shares.length - 1 && pauses < 100);
  for (let i = 0; i < count; i += 30) index.putNew(...framed(`${keyAt(i)}+`), ++main, 0);
  index.verify();
  let below = 0;
  index.scan(new Uint8Array(0), openEnd, (id) => {
    assert.equal(index.countLive(new Uint8Array(0), index.keyBytes(id)), below);
    below += Number(index.isLive(id));
    return true;
  });
});

test('single restored puts grow the table as needed, and return the id of their key', () => {
  const index = new KeyIndex(seed);
  const ids = Array.from({ length: 1100 }, (_, i) => index.restorePut(...framed(numbered(i)), i + 2, 0, i + 2, 1));
  assert.equal(index.restorePut(...framed(numbered(5)), 2000, 0, 7, 2), ids[5]);
  finishSteps(index.restoreOrder());
  index.verify();
  for (const [i, id] of ids.entries()) assert.equal(latin1FromBytes(index.keyBytes(id)), numbered(i));
});
