import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { root } from '../checkout.ts';
import { compileDeclarations } from './declarations.ts';
import { stageLibrary } from './library.ts';

// Packs the Raft library as a release does, and uses it like an application that has installed it.

const folder = join(root, 'packages', 'raft');
const tsc = join(root, 'node_modules/typescript/bin/tsc');

let temporary: string;
let project: string;
let packed: ReadonlySet<string>;

function run(cwd: string, command: string, ...args: string[]): string {
  const isWindowsShim = process.platform === 'win32' && command === 'npm';
  const { stdout, stderr, status } = spawnSync(command, args, { cwd, encoding: 'utf8', shell: isWindowsShim });
  assert.equal(status, 0, `${command} ${args.join(' ')}\n${stdout}${stderr}`);
  return stdout;
}

function readJson(path: string): Record<string, unknown> {
  return JSON.parse(readFileSync(path, 'utf8'));
}

before(async () => {
  temporary = mkdtempSync(join(tmpdir(), 'quorate-raft-pack-'));
  const clean = join(temporary, 'clean');
  compileDeclarations();
  await stageLibrary('raft', clean);
  const [tarball] = JSON.parse(run(clean, 'npm', 'pack', '--json', '--ignore-scripts', '--offline'));
  packed = new Set((tarball.files as { path: string }[]).map(({ path }) => path));
  project = join(temporary, 'project');
  const installed = join(project, 'node_modules/@quorate/raft');
  mkdirSync(installed, { recursive: true });
  run(clean, 'tar', '-xzf', tarball.filename, '--strip-components=1', '-C', installed);
  writeFileSync(join(project, 'package.json'), JSON.stringify({ type: 'module' }));
});

after(() => rmSync(temporary, { recursive: true }));

test('the package contains the expected files and no others', () => {
  const others = [...packed].filter((path) => !path.startsWith('dist/'));
  assert.deepEqual(others.sort(), [
    'LICENSE',
    'README.md',
    'examples/key-value.mjs',
    'examples/three-nodes.mjs',
    'package.json',
  ]);
});

test('licence, engines and version are the same as in the repository', () => {
  assert.equal(readFileSync(join(folder, 'LICENSE'), 'utf8'), readFileSync(join(root, 'LICENSE'), 'utf8'));
  const [own, whole] = [readJson(join(folder, 'package.json')), readJson(join(root, 'package.json'))];
  for (const key of ['version', 'license', 'engines', 'author', 'contributors', 'repository', 'homepage']) {
    assert.deepEqual(own[key], whole[key], key);
  }
  assert.equal(own.dependencies, undefined);
});

/** Checks the types of the consumer, with `more` at its end, as a separate program. */
function check(name: string, compilerOptions: object, more = ''): void {
  const source = readFileSync(join(folder, 'src/testing/package/consumer.ts'), 'utf8');
  writeFileSync(join(project, `${name}.ts`), source + more);
  const common = { target: 'ES2023', strict: true, exactOptionalPropertyTypes: true, skipLibCheck: false, types: [] };
  const config = { compilerOptions: { ...common, ...compilerOptions }, files: [`${name}.ts`] };
  writeFileSync(join(project, `tsconfig.${name}.json`), JSON.stringify(config));
  run(project, process.execPath, tsc, '-p', `tsconfig.${name}.json`);
}

test('the package works with the module resolution nodenext and without types of a platform', () => {
  check('nodenext', { module: 'NodeNext', lib: ['ES2023'], outDir: 'out' });
  const output = run(project, process.execPath, 'out/nodenext.js');
  assert.deepEqual(JSON.parse(output), { applied: ['', 'hi'], code: 'raft/step-local-message', lastIndex: 2 });
});

test('its types are valid with the module resolution of bundlers and the types of browsers', () => {
  const options = { module: 'ESNext', moduleResolution: 'bundler', lib: ['ES2023', 'DOM'], noEmit: true };
  check('bundler', options, 'node.propose(Uint8Array.of(3), new AbortController().signal);\n');
});

test('the examples run with the installed package', () => {
  cpSync(join(project, 'node_modules/@quorate/raft/examples/three-nodes.mjs'), join(project, 'three-nodes.mjs'));
  assert.equal(run(project, process.execPath, 'three-nodes.mjs'), 'node 1: hello\nnode 2: hello\nnode 3: hello\n');
});
