import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readdirSync, readFileSync, readlinkSync, statSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, posix } from 'node:path';
import { test } from 'node:test';
import { scratchDir } from '@quorate/harness';
import { lockCheckout } from './build-lock.ts';
import { root } from './checkout.ts';
import { libraries } from './package/modules.ts';
import { executables, links, restoreModes } from './unpacked.ts';

test('a program in a built checkout imports and requires every module of the package', async () => {
  const { exports } = JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8'));
  for (const path of Object.keys(exports).filter((one) => one !== './package.json')) {
    const name = posix.join('quorate', path);
    assert.notDeepEqual(Object.keys(await import(name)), []);
    assert.notDeepEqual(Object.keys(createRequire(import.meta.url)(name)), []);
  }
});

test('packages/README.md names each package once, and only the published libraries are not private', () => {
  const read = (path: string) => readFileSync(join(root, 'packages', path), 'utf8');
  const rows = read('README.md')
    .split('\n')
    .filter((line) => /^\| .* \| `/.test(line));
  const [published, ...others] = rows.map((row) => row.split('|')[2]?.match(/[a-z-]+/g) ?? []);
  const folders = readdirSync(join(root, 'packages')).filter((name) =>
    existsSync(join(root, 'packages', name, 'package.json')),
  );
  assert.deepEqual([published, ...others].flat().sort(), folders.sort());
  assert.deepEqual(published, libraries.toSorted());
  assert.deepEqual(
    folders.filter((name) => !JSON.parse(read(`${name}/package.json`)).private),
    published,
  );
});

test('a build restores the executable bits and the links that an unpacked ZIP file has lost', {
  skip: process.platform === 'win32' && 'Windows has no such bits',
}, () => {
  const folder = scratchDir('unpacked');
  for (const name of [...executables, ...links]) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    const path = join(root, name);
    writeFileSync(join(folder, name), links.includes(name) ? readlinkSync(path) : readFileSync(path));
  }
  restoreModes(folder);
  assert.equal(readlinkSync(join(folder, 'bin/quorate')), '../packages/cli/bin/quorate');
  for (const name of executables) assert.equal(statSync(join(folder, name)).mode & 0o100, 0o100, name);
});

test('a second build of a checkout waits for the first one', {
  skip: process.platform === 'darwin' && 'macOS has no lock',
}, async () => {
  const folder = scratchDir('lock');
  const events: string[] = [];
  const unlock = await lockCheckout(folder, assert.fail);
  const unlockAgain = await lockCheckout(folder, () => {
    events.push('waits');
    unlock();
  });
  unlockAgain();
  assert.deepEqual(events, ['waits']);
});
