import assert from 'node:assert/strict';
import { test } from 'node:test';
import { scratchDir } from '@quorate/harness';
import { PublishedNames } from './published-names.mjs';
import { ReleaseFiles } from './release-files.mjs';
import { qualify } from './select.mjs';
import { problemsOf } from './verdict.mjs';

const [path, helper] = ['packages/client/src/a.test.ts', 'packages/client/src/testing/helper.ts'];

/** Selects a test of a small release, which publishes `json` and hides `parse`. */
function select(/** @type {string} */ code, helperCode = '') {
  /** @type {Record<string, string>} */
  const texts = {
    'package.json': '{ "exports": {} }',
    'scripts/released/names.json': '{}',
    'packages/client/package.json':
      '{ "name": "@quorate/client", "exports": { ".": { "default": "./dist/index.js" } } }',
    'packages/client/src/index.ts': "export { jsonCodec as json } from './codecs.ts';",
    'packages/client/src/codecs.ts': 'export function jsonCodec() {}\nexport const parse = 1;',
    [helper]: helperCode,
    [path]: code,
  };
  const files = { commit: 'a', folder: '', paths: new Set(Object.keys(texts)), read: (name) => texts[name] };
  return qualify(files, new PublishedNames(files), path);
}

const published = "import { json } from '@quorate/client';\n";
const throughHelper = "import { start } from './testing/helper.ts';\n";

test('a test qualifies if it reaches only published names, by any path', () => {
  assert.ok(select(`${published}import { test } from 'node:test';\nimport { Child } from '@quorate/harness';`));
  assert.ok(select("import { jsonCodec } from './codecs.ts';\nimport * as yaml from 'yaml';"));
  assert.deepEqual(select(throughHelper, "import { json } from '../index.ts';")?.parts, [path, helper]);
});

test('a test does not qualify if it reaches a hidden name, or no published name', () => {
  for (const code of [
    "import {\n  jsonCodec,\n  parse,\n} from './codecs.ts';",
    "import * as codecs from './codecs.ts';",
    "await import('./codecs.ts');",
    "new Worker(new URL('./codecs.js', import.meta.url));",
    "import cron from 'not-installed';",
    throughHelper,
  ])
    assert.equal(select(`${published}${code}`, "import { parse } from '../codecs.ts';"), undefined, code);
  assert.equal(select("import { test } from 'node:test';"), undefined);
});

test('a test whose helper has changed is another program', () => {
  assert.notEqual(select(throughHelper, published)?.digest, select(throughHelper, `${published}json();`)?.digest);
});

test('an exception excuses only its own failure, and must have one if its program has run', () => {
  const failure = { release: 'a', path, name: 'one', details: 'why' };
  const exception = { ...failure, wrongResult: 'It lost a field.' };
  assert.deepEqual(problemsOf([failure], [exception], []), []);
  for (const other of [{ name: 'two' }, { release: 'b' }, { path: helper }])
    assert.equal(problemsOf([failure, { ...failure, ...other }], [exception], []).length, 1);
  assert.deepEqual(problemsOf([], [exception], []), [`NEEDLESS EXCEPTION  a ${path}: one`]);
  assert.deepEqual(problemsOf([], [exception], [failure]), []);
});

test('a release that the history lacks is an error with advice', () => {
  assert.throws(() => new ReleaseFiles('0'.repeat(40), scratchDir('release')), /git fetch --unshallow/);
});
