import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';

test('records that an iterator helper makes from a map do not show later changes', () => {
  const program = `
    const { recordsOf } = await import(${JSON.stringify(new URL('./snapshot-stream.js', import.meta.url))});
    const map = new Map([['a', 1]]);
    const all = [map.values().map((n) => 2 * n), Iterator.from(map.values()).filter(Boolean)].map(recordsOf);
    map.set('b', 5);
    console.log(JSON.stringify(all.map((records) => [...records])));`;
  const flags = 'Iterator' in globalThis ? [] : ['--harmony-iterator-helpers'];
  const output = execFileSync(process.execPath, [...flags, '--input-type=module', '--eval', program], {
    encoding: 'utf8',
  });
  assert.equal(output, '[[2],[1]]\n');
});
