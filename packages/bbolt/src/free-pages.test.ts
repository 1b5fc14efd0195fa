import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nextBelow, SeededRandom } from '@quorate/base';
import { FreePages } from './free-pages.ts';
import { PageSet } from './page-set.ts';

const range = (first: number, count: number) => Array.from({ length: count }, (_, i) => first + i);
const ascending = (ids: Iterable<number>) => [...ids].sort((a, b) => a - b);

function setOf(...ids: number[]): PageSet {
  const set = new PageSet();
  for (const id of ids) set.add(id);
  return set;
}

test('an allocation takes the first run that is long enough, and fails only without one', () => {
  const random = new SeededRandom(1);
  const [pages, model] = [new FreePages(), new Set<number>()];
  pages.preferFront(true);
  for (let step = 0; step < 1500; step++) {
    const count = 1 + nextBelow(random, nextBelow(random, 8) === 0 ? 70 : 4);
    if (nextBelow(random, 5) < 2) {
      const ids = range(2 + nextBelow(random, step < 1000 ? 300 : 5000), count);
      if (ids.some((id) => model.has(id))) continue;
      pages.add(ids[0] as number, count);
      for (const id of ids) model.add(id);
    } else {
      const first = ascending(model).find((id, i, all) => all[i + count - 1] === id + count - 1);
      assert.equal(pages.allocate(count, 1), first ?? 0, `step ${step}`);
      for (const id of first === undefined ? [] : range(first, count)) model.delete(id);
    }
    assert.equal(pages.freeCount, model.size);
  }
  assert.deepEqual(pages.ids(), ascending(model));
});

test('single pages follow each other through the file, unless the front is preferred', () => {
  const pages = new FreePages();
  pages.add(100, 3);
  const taken = [pages.allocate(1, 1)];
  pages.add(5, 2);
  taken.push(pages.allocate(1, 1));
  pages.preferFront(true);
  taken.push(pages.allocate(1, 1));
  pages.preferFront(false);
  taken.push(pages.allocate(1, 1), pages.allocate(1, 1));
  pages.add(7, 1);
  assert.deepEqual([...taken, pages.allocate(1, 1), pages.allocate(1, 1)], [100, 101, 5, 6, 102, 7, 0]);
  pages.add(7, 1);
  assert.throws(() => pages.add(6, 2), /page 7 is freed twice/);
});

for (const readersMax of [1, 4]) {
  test(`a page stays pending while one of up to ${readersMax} readers can reach it`, () => {
    const random = new SeededRandom(readersMax);
    const pages = new FreePages();
    const live: { id: number; count: number; from: number }[] = [];
    let dead: { id: number; count: number; from: number; to: number }[] = [];
    const readers: number[] = [];
    let end = 2;
    for (let txid = 1; txid < 300; txid++) {
      const freed = live.splice(nextBelow(random, live.length + 1), nextBelow(random, 6));
      for (let i = 0; i < 2; i++) {
        const count = 1 + nextBelow(random, 3);
        const id = pages.allocate(count, txid) || end;
        if (id === end) pages.recordAllocation(id, txid);
        end = Math.max(end, id + count);
        live.push({ id, count, from: txid });
      }
      dead.push(...freed.map((run) => ({ ...run, to: txid })));
      pages.addPending(
        txid,
        freed.flatMap(({ id, count }) => [id, count]),
      );
      if (readers.length > 0 && nextBelow(random, 4) === 0) {
        pages.closeReader(readers.splice(nextBelow(random, readers.length), 1)[0] as number);
        pages.releasePending();
      }
      while (readers.length < readersMax && nextBelow(random, 4) === 0)
        pages.openReader(readers[readers.push(txid) - 1] as number);
      dead = dead.filter(({ from, to }) => readers.some((reader) => from <= reader && reader < to));
      const reachable = dead.flatMap(({ id, count }) => range(id, count));
      assert.ok(!reachable.some((id) => pages.has(id)), `transaction ${txid}`);
      if (readersMax === 1 || readers.length === 0) assert.equal(pages.pendingCount, reachable.length);
      const used = new Set(live.flatMap(({ id, count }) => range(id, count)));
      const unused = range(2, end - 2).filter((id) => !used.has(id));
      assert.deepEqual(
        [pages.ids(), pages.freeCount + pages.pendingCount, pages.readerCount],
        [unused, unused.length, readers.length],
      );
    }
  });
}

test('an old reader holds none of thousands of pages that were written after its start', () => {
  const pages = new FreePages();
  pages.openReader(1);
  for (const id of range(2, 5000)) pages.recordAllocation(id, id < 100 ? 1 : 2);
  pages.openReader(5);
  pages.releasePending();
  pages.closeReader(5);
  pages.addPending(
    6,
    range(2, 5000).flatMap((id) => [id, 1]),
  );
  assert.deepEqual([pages.pendingCount, pages.freeCount], [98, 4902]);
});

test('a page is held until no kept commit uses it', () => {
  const pages = new FreePages();
  const [older, newer] = [setOf(2, 3, 4), setOf(4, 5)];
  const state = () => [range(2, 6).filter((id) => pages.has(id)), pages.heldCount, pages.ids([9, 2])];
  const all = [2, 3, 4, 5, 6, 9, 10];
  pages.holdPagesOf([older, newer]);
  pages.addPending(1, [2, 2, 4, 1, 5, 1, 6, 1]);
  assert.deepEqual(state(), [[6], 4, all]);
  pages.holdPagesOf([setOf(5), newer]);
  assert.deepEqual(state(), [[2, 3, 6], 2, all]);
  pages.holdPagesOf([]);
  assert.deepEqual(state(), [[2, 3, 4, 5, 6], 0, all]);
});

test('the free pages at the end can be cut off at any position', () => {
  for (const end of [5, 31, 32, 33, 64, 95]) {
    for (const highWaterMark of [95, 96, 97, 160]) {
      const pages = new FreePages();
      pages.add(2, end - 3);
      pages.add(end, highWaterMark - end);
      assert.equal(pages.endOfUsed(highWaterMark), end);
      pages.removeEnd(end, highWaterMark);
      assert.deepEqual([pages.ids(), pages.freeCount], [range(2, end - 3), end - 3]);
    }
  }
});

test('a set of pages counts each id once, and its copy is independent', () => {
  const set = setOf(31, 32, 2048, 31, 0);
  const copy = set.copy();
  for (const id of [32, 32, 7]) set.delete(id);
  assert.deepEqual([[...set.ids()], set.size, [...copy.ids(set)], copy.size], [[0, 31, 2048], 3, [32], 4]);
});
