import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { cases } from './cases.ts';

// Each case checks its own results, so the test only has to run it.
for (const { name, make } of cases) {
  if (make === undefined) continue;
  test(`${name} runs`, () => {
    const { prepare, run } = make();
    for (let i = 0; i < 2; i++) {
      prepare?.();
      run();
    }
  });
}

test('the Go benchmark program has the same cases', () => {
  const source = readFileSync(new URL('../../../conformance/go/raftbench/cases.go', import.meta.url), 'utf8');
  const theirs = [...source.matchAll(/^\t"([\w-]+)": /gm)].map(([, name]) => name);
  const ours = cases.filter(({ goTest, heap }) => goTest === undefined && heap === undefined).map(({ name }) => name);
  assert.deepEqual(theirs, ours);
});
