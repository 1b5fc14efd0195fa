import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { chmodSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { bundleDir, scratchDir } from '@quorate/harness';

const loader = new URL('./load-compiled.ts', import.meta.url);

test('a module runs with the code of an earlier process, and without a place for it', () => {
  const folder = scratchDir('compiled');
  const path = join(folder, 'module.cjs');
  const cacheFolder = join(folder, 'cache');
  const run = (tag: string, place = cacheFolder, flags: string[] = []): string => {
    const options = JSON.stringify({ path, tag, cacheFolder: place });
    const program = `import { loadCompiled } from ${JSON.stringify(loader)}; const loaded = loadCompiled(${options}); console.log(loaded.exports.run('x')); loaded.saveCode();`;
    return execFileSync(process.execPath, [...flags, '--input-type=module', '-e', program], { encoding: 'utf8' });
  };
  writeFileSync(path, "exports.run = (text) => text + require('node:path').basename(__filename) + 1;");
  assert.equal(run('first'), 'xmodule.cjs1\n');
  const [name = ''] = readdirSync(cacheFolder);
  const { mtimeMs } = statSync(join(cacheFolder, name));
  assert.equal(run('first'), 'xmodule.cjs1\n');
  assert.deepEqual([readdirSync(cacheFolder), statSync(join(cacheFolder, name)).mtimeMs], [[name], mtimeMs]);
  run('first', cacheFolder, ['--no-concurrent-array-buffer-sweeping']);
  assert.deepEqual([readdirSync(cacheFolder).length, statSync(join(cacheFolder, name)).mtimeMs], [2, mtimeMs]);
  // V8 itself does not notice this damage.
  const code = readFileSync(join(cacheFolder, name), 'latin1');
  assert.match(code, /basename/);
  writeFileSync(join(cacheFolder, name), code.replace('basename', 'basenamf'), 'latin1');
  assert.equal(run('first'), 'xmodule.cjs1\n');
  // A changed module has another tag, so that it never runs with old code.
  writeFileSync(path, "exports.run = (text) => text + require('node:path').basename(__filename) + 2;");
  assert.equal(run('second'), 'xmodule.cjs2\n');
  writeFileSync(join(cacheFolder, name), 'damaged');
  assert.equal(run('first'), 'xmodule.cjs2\n');
  chmodSync(path, 0o400);
  assert.equal(run('third', join(path, 'no folder')), 'xmodule.cjs2\n');
});

test('the bundled commands use no dynamic import, which fails in a module that is loaded this way', () => {
  for (const name of ['ctl-commands', 'serve']) {
    const source = readFileSync(join(bundleDir, `${name}.cjs`), 'utf8');
    assert.deepEqual(source.match(/\bimport\("[^"]*"\)/g), null);
  }
});
