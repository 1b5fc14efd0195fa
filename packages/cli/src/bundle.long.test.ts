import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { bundleDir, scratchDir } from '@quorate/harness';

const launcher = fileURLToPath(new URL('../bin/quorate', import.meta.url));
const sourceLine = (path: string, line: string | undefined): string | undefined =>
  readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8').split('\n')[Number(line) - 1];

test('log entries and stack traces of the bundled command have positions in the sources', () => {
  const { stdout, stderr, status } = spawnSync(launcher, [`--data-dir=${fileURLToPath(import.meta.url)}`], {
    encoding: 'utf8',
  });
  assert.equal(status, 1, `${stdout}${stderr}`);
  const entries = stderr
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as { caller: string; msg: string; stacktrace?: string });
  const last = entries.at(-1);
  assert.equal(last?.msg, 'failed to list data directory');
  const [, file, line] = /^cli\/(.+\.ts):(\d+)$/.exec(last.caller) ?? [];
  assert.match(sourceLine(`packages/cli/src/${file}`, line) ?? '', /logger\.fatal\('failed to list data directory'/);
  const [, source, calledAt] = /^at serve \((.+):(\d+)\)$/m.exec(last.stacktrace ?? '') ?? [];
  assert.match(sourceLine(source ?? '', calledAt) ?? '', /checkDirectories\(/);
});

test('the positions are found in a folder with parentheses, as a browser names a second download', () => {
  const folder = join(scratchDir('bundle'), 'quorate (1)');
  cpSync(bundleDir, folder, { recursive: true });
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }');
  const args = [join(folder, 'main.js'), `--data-dir=${fileURLToPath(import.meta.url)}`];
  assert.match(
    spawnSync(process.execPath, args, { encoding: 'utf8' }).stderr,
    /"caller":"cli\/check-directories\.ts:\d+"/,
  );
});

test('the command keeps its compiled code beside it, and runs where it may not', () => {
  const folder = scratchDir('bundle');
  cpSync(bundleDir, join(folder, 'bundle'), { recursive: true });
  const env = { ...process.env, NODE_COMPILE_CACHE: undefined };
  const version = () => spawnSync(process.execPath, [join(folder, 'bundle', 'main.js'), '--version'], { env }).status;
  assert.equal(version(), 0);
  const cache = join(folder, 'code-cache');
  assert.ok(readdirSync(cache).length > 0);
  rmSync(cache, { recursive: true });
  writeFileSync(cache, 'a file, so that it cannot become a folder');
  assert.equal(version(), 0);
});
