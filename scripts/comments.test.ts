import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { root } from './checkout.ts';
import { sourcePaths, wrapComments } from './comments.ts';

const words = (count: number) => Array(count).fill('word').join(' ');

test('long comments are wrapped, and tags, lists and drawings keep their lines', () => {
  assert.equal(wrapComments(`// ${words(25)}\n// end`), `// ${words(23)}\n// ${words(2)} end`);
  assert.equal(wrapComments(`/** ${words(23)} */`), `/**\n * ${words(23)}\n */`);
  assert.equal(wrapComments(` * ${words(24)}\n * @param a`), ` * ${words(23)}\n * word\n * @param a`);
  assert.equal(wrapComments(`// - ${words(24)}\n// - next`), `// - ${words(23)}\n//   word\n// - next`);
  assert.equal(wrapComments(`// | ${words(30)} |`), `// | ${words(30)} |`);
});

test('the comments of all sources keep the width of the code (`npm run format` wraps them)', () => {
  const isWrapped = (source: string) => wrapComments(source) === source;
  assert.deepEqual(
    sourcePaths().filter((path) => !isWrapped(readFileSync(join(root, path), 'utf8'))),
    [],
  );
});
