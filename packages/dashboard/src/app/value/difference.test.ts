import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compareLines, withContext } from './difference.ts';

const show = (before: string, after: string) =>
  compareLines(before, after)
    .map(({ kind, text }) => ({ same: ' ', added: '+', removed: '-' })[kind] + text)
    .join('\n');

test('a difference has the changed lines only', () => {
  assert.equal(show('a\nb\nc', 'a\nx\nc'), ' a\n-b\n+x\n c');
  assert.equal(show('', 'a'), '+a');
  assert.equal(show('a', ''), '-a');
  assert.equal(show('a\nb', 'a\nb'), ' a\n b');
});

/** The length of the longest common subsequence, by the textbook. */
function commonLines(a: readonly string[], b: readonly string[]): number {
  const table = a.map(() => b.map(() => 0));
  const at = (i: number, j: number) => table[i]?.[j] ?? 0;
  for (const [i, row] of table.entries())
    for (const j of row.keys()) row[j] = a[i] === b[j] ? at(i - 1, j - 1) + 1 : Math.max(at(i - 1, j), at(i, j - 1));
  return at(a.length - 1, b.length - 1);
}

test('random texts give the shortest difference, which leads from one to the other', () => {
  let seed = 7;
  const random = (limit: number) => {
    seed = (seed * 48_271) % 2_147_483_647;
    return seed % limit;
  };
  const text = () => Array.from({ length: 1 + random(12) }, () => 'abcd'[random(4)]).join('\n');
  for (let round = 0; round < 2_000; round++) {
    const [before, after] = [text(), text()];
    const lines = compareLines(before, after);
    const without = (kind: string) => lines.filter((line) => line.kind !== kind).map((line) => line.text);
    assert.equal(without('added').join('\n'), before);
    assert.equal(without('removed').join('\n'), after);
    const same = lines.filter(({ kind }) => kind === 'same').length;
    assert.equal(same, commonLines(before.split('\n'), after.split('\n')), `${before} / ${after}`);
  }
});

test('texts without a common line become two blocks quickly', () => {
  const before = Array.from({ length: 50_000 }, (_, i) => `a${i}`).join('\n');
  const lines = compareLines(before, before.replaceAll('a', 'b'));
  assert.equal(lines.length, 100_000);
});

test('equal lines far from a change are counted only', () => {
  const before = Array.from({ length: 20 }, (_, i) => `line ${i}`);
  const after = before.with(10, 'changed');
  const parts = withContext(compareLines(before.join('\n'), after.join('\n')));
  assert.deepEqual(
    parts.map((part) => (part.kind === 'skipped' ? part.count : part.lines.length)),
    [7, 8, 6],
  );
});
