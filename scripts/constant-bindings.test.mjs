import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withConstantBindings } from './constant-bindings.mjs';

const urlOf = (code) => `data:text/javascript,${encodeURIComponent(code)}`;
const other = urlOf('export const two = 2;');
const chunkWith = (statement) => `import {
  two as two2
} from "${other}";
var factor = 3;
import { posix } from "node:path";
function run() {
  ${statement}
}
export {
  factor,
  run as run2
};
`;
const convert = (chunk) => withConstantBindings(chunk, 2, new Set([other]));

test('a chunk keeps its imports, its exports and the numbers of its lines', async () => {
  const statement = 'return posix.sep + factor * two2;';
  const converted = convert(chunkWith(statement));
  const { factor, run2 } = await import(urlOf(converted));
  assert.deepEqual([factor, run2(), converted.split('\n')[6]], [3, '/6', `  ${statement}`]);
  assert.match(converted, /\(function \(two2\) \{/);
});

test('a chunk that would behave differently is refused', () => {
  for (const statement of ['factor = 4;', 'factor ??= 4;', 'factor++;', 'f(--factor);'])
    assert.throws(() => convert(chunkWith(statement)), /assigns its export factor/);
  assert.throws(() => convert(chunkWith('return `\nimport "x";\n`;')), /looks like an import/);
});
