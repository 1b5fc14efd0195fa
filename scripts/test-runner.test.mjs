import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import { test } from 'node:test';
import { scratchDir } from '@quorate/harness';
import { root } from './checkout.mjs';
import { testFiles, tierOf } from './test-files.mjs';

/** @param {string} path */
const found = (path) => testFiles(root, join(root, path)).map((file) => relative(root, file).replaceAll(sep, '/'));

test('a source, a test, their compiled forms and their folder all name the compiled test', () => {
  for (const path of ['src/launcher.test.ts', 'dist/launcher.test.js', 'src/launcher.ts', 'src/launcher'])
    assert.deepEqual(found(`packages/cli/${path}`), ['packages/cli/dist/launcher.test.js'], path);
  for (const path of ['src/signals.ts', 'dist/signals.test.js'])
    assert.deepEqual(found(`packages/cli/${path}`), ['packages/cli/dist/signals.long.test.js'], path);
  assert.ok(found('packages/server/src/salvage').includes('packages/server/dist/salvage/salvage.long.test.js'));
  assert.deepEqual(found('packages/server/dist/salvage'), found('packages/server/src/salvage'));
  assert.deepEqual([...found('packages/cli/src/run.ts'), ...found('no/such/folder')], []);
});

test('the name of a file gives its tier, and a module finds a test of any tier', () => {
  assert.deepEqual(['a.test.js', 'a.long.test.js', 'a.nightly.test.mjs'].map(tierOf), ['quick', 'long', 'nightly']);
  assert.deepEqual(found('packages/cli/src/process-name.ts'), ['packages/cli/dist/process-name.nightly.test.js']);
});

test('a run ends with its failures, the reasons of skipped tests and the totals', () => {
  const folder = scratchDir('runner');
  const results = `import { describe, test } from 'node:test';
    import { assert } from ${JSON.stringify(new URL('../packages/base/dist/index.js', import.meta.url))};
    describe('group', () => { test('passes', () => {}); test('fails', () => assert(false, 'the cause')); });
    for (const name of 'ab') test(name, { skip: 'no etcd' }, () => {});`;
  writeFileSync(join(folder, 'results.test.mjs'), results);
  writeFileSync(join(folder, 'crash.long.test.mjs'), 'throw new Error("at the start");');
  const { NODE_TEST_CONTEXT: _, ...env } = process.env;
  const args = [join(root, 'scripts', 'test.mjs'), folder];
  const { status, stdout } = spawnSync(process.execPath, args, { env, encoding: 'utf8' });
  assert.equal(status, 1);
  assert.match(stdout, /^FAIL {2}fails .*the cause.*packages.base.src.\w+\.ts:\d+/ms);
  assert.match(stdout, /Error: at the start/);
  assert.match(stdout, /\n2 skipped: no etcd\n1 passed, 2 failed, 2 skipped\n$/);
});

test('a run ends although a test has left a timer running', () => {
  const folder = scratchDir('runner');
  const leak = `import { test } from 'node:test'; test('leaks', () => void setInterval(() => {}, 1_000));`;
  writeFileSync(join(folder, 'leak.long.test.mjs'), leak);
  const env = { ...process.env, NODE_TEST_CONTEXT: undefined, QUORATE_TEST_FILE_MS: '200' };
  const { status, stdout } = spawnSync(process.execPath, [join(root, 'scripts', 'test.mjs'), folder], {
    env,
    encoding: 'utf8',
  });
  assert.equal(status, 1);
  assert.match(stdout, /The file has not ended after 200 ms/);
});
