import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { cpSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { bundleDir, scratchDir } from '@quorate/harness';
import { startInMemory } from './testing/servers.ts';

/** Loading this much compiled code is the largest part of the time that `get` adds to the start of Node.js. */
const codeBytesMax = 1_000_000;

const listBuiltins = `const { getBuiltinModule } = process;
const names = new Set();
process.getBuiltinModule = (name) => (names.add(name), getBuiltinModule(name));
process.on('exit', () => console.error([...names].join(' ')));`;

/** Copies the bundle of the tools, so that it has no compiled code yet. */
function copyTools() {
  const folder = scratchDir('tools');
  for (const name of ['ctl.cjs', 'ctl-commands.cjs']) cpSync(join(bundleDir, name), join(folder, 'bundle', name));
  const preload = join(folder, 'list-builtins.cjs');
  writeFileSync(preload, listBuiltins);
  const cache = join(folder, 'code-cache');
  return {
    run: (...args: string[]) =>
      promisify(execFile)(process.execPath, ['-r', preload, join(folder, 'bundle', 'ctl.cjs'), ...args]),
    savedCode: () => readdirSync(cache).map((name) => ({ name, bytes: statSync(join(cache, name)).size })),
  };
}

test('a short get loads little code, and none of the large modules of Node.js', async (t) => {
  const member = await startInMemory(t);
  const { run, savedCode } = copyTools();
  const { stderr } = await run('ctl', `--endpoints=${member.clientUrls[0]}`, 'get', 'key');
  assert.match(stderr, /node:net/);
  assert.doesNotMatch(stderr, /node:(tls|crypto|http|child_process|dns|fs\/promises|os)/);
  const [{ bytes = Number.NaN } = {}] = savedCode();
  assert.ok(bytes <= codeBytesMax, `the compiled code has ${bytes} bytes`);
});

test('only a get that succeeds saves the code for later ones', async () => {
  const { run, savedCode } = copyTools();
  await assert.rejects(run('ctl', 'get'));
  assert.deepEqual(savedCode(), []);
  await run('ctl', 'get', '--help');
  await run('utl', 'version');
  assert.deepEqual(
    savedCode().map(({ name }) => name.split('-', 2).join(' ')),
    ['ctl help', 'utl help'],
  );
});
