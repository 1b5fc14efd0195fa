import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import { test } from 'node:test';
import { scratchDir } from '@quorate/harness';
import { root } from './checkout.ts';
import { testFiles, tierOf } from './test-files.ts';

const found = (path: string) => testFiles(join(root, path)).map((file) => relative(root, file).replaceAll(sep, '/'));

test('a source, a test and their folder all name the test', () => {
  for (const path of ['src/advice.test.ts', 'src/advice.ts', 'src/advice'])
    assert.deepEqual(found(`packages/cli/${path}`), ['packages/cli/src/advice.test.ts'], path);
  assert.deepEqual(found('packages/cli/src/signals.ts'), ['packages/cli/src/signals.long.test.ts']);
  assert.ok(found('packages/server/src/salvage').includes('packages/server/src/salvage/salvage.long.test.ts'));
  assert.deepEqual([...found('packages/cli/src/run.ts'), ...found('no/such/folder')], []);
});

test('the name of a file gives its tier, and a module finds a test of any tier', () => {
  assert.deepEqual(['a.test.ts', 'a.long.test.ts', 'a.nightly.test.ts'].map(tierOf), ['quick', 'long', 'nightly']);
  assert.deepEqual(found('packages/cli/src/process-name.ts'), ['packages/cli/src/process-name.nightly.test.ts']);
});

test('a run ends with its failures, the reasons of skipped tests and the totals', () => {
  const folder = scratchDir('runner');
  const results = `import { describe, test } from 'node:test';
    import { assert } from ${JSON.stringify(new URL('../packages/base/src/index.ts', import.meta.url))};
    describe('group', () => { test('passes', () => {}); test('fails', () => assert(false, 'the cause')); });
    for (const name of 'ab') test(name, { skip: 'no etcd' }, () => {});`;
  writeFileSync(join(folder, 'results.test.ts'), results);
  writeFileSync(join(folder, 'crash.long.test.ts'), 'throw new Error("at the start");');
  const { NODE_TEST_CONTEXT: _, ...env } = process.env;
  const args = [join(root, 'scripts', 'test.ts'), folder];
  const { status, stdout } = spawnSync(process.execPath, args, { env, encoding: 'utf8' });
  assert.equal(status, 1);
  assert.match(stdout, /^FAIL {2}fails .*the cause.*packages.base.src.\w+\.ts:\d+/ms);
  assert.match(stdout, /Error: at the start/);
  assert.match(stdout, /\n2 skipped: no etcd\n1 passed, 2 failed, 2 skipped\n$/);
});

test('a run ends although a test has left a timer running', () => {
  const folder = scratchDir('runner');
  const leak = `import { test } from 'node:test'; test('leaks', () => void setInterval(() => {}, 1_000));`;
  writeFileSync(join(folder, 'leak.long.test.ts'), leak);
  const env = { ...process.env, NODE_TEST_CONTEXT: undefined, QUORATE_TEST_FILE_MS: '200' };
  const { status, stdout } = spawnSync(process.execPath, [join(root, 'scripts', 'test.ts'), folder], {
    env,
    encoding: 'utf8',
  });
  assert.equal(status, 1);
  assert.match(stdout, /The file has not ended after 200 ms/);
});
