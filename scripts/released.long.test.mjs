// Checks that every later version supports what the released versions exported: each name exists. scripts/promise
// runs the programs that use these names.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { after, test } from 'node:test';
import { fileURLToPath } from 'node:url';

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const released = join(root, 'scripts', 'released');
/** @type {Record<string, { values: string[], types: string[] }>} */
const names = JSON.parse(readFileSync(join(released, 'names.json'), 'utf8'));
// The folder is inside the workspace, so that the packages resolve as in a dependent program.
const folder = mkdtempSync(join(root, 'node_modules', '.released-'));
after(() => rmSync(folder, { recursive: true, force: true }));

/** In the workspace, `quorate` is the package of the server, and these modules are packages of their own. */
const inWorkspace = (entry) => entry.replace(/^quorate\/(?=backup|replica)/, '@quorate/');

/**
 * Returns code that imports every released name of an entry point. Generic types get the right number of type
 * arguments.
 */
function importAll([entry, { values, types }], index) {
  const imports = [...values.map((name) => `${name} as v${index}_${name}`)];
  const typeNames = types.map((type) => {
    const [name, parameters] = type.split('<');
    return { name, count: Number.parseInt(parameters ?? '0', 10) };
  });
  imports.push(...typeNames.map(({ name }) => `type ${name} as t${index}_${name}`));
  const used = typeNames.map(({ name, count }) => {
    const parameters = count === 0 ? '' : `<${Array.from({ length: count }, () => 'any').join(', ')}>`;
    return `  | t${index}_${name}${parameters}`;
  });
  return `import { ${imports.join(', ')} } from '${inWorkspace(entry)}';
for (const value of [${values.map((name) => `v${index}_${name}`).join(', ')}]) if (value === undefined) throw new Error('${entry}');
export type Types${index} = never\n${used.join('\n')};\n`;
}

test('the package quorate exports every released module, and the names of each of its modules are recorded', () => {
  const { exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const exported = Object.keys(exports).filter((path) => path !== './package.json');
  // The package also exports these libraries, whose names are recorded under the library.
  const recorded = Object.keys(names)
    .map((entry) => entry.replace(/^@(?=quorate\/(?:client|raft|testing)$)/, ''))
    .filter((entry) => entry.startsWith('quorate'));
  assert.deepEqual(exported.map((path) => path.replace('.', 'quorate')).sort(), recorded.sort());
});

test('every released name can be imported', () => {
  writeFileSync(join(folder, 'names.ts'), Object.entries(names).map(importAll).join('\n'));
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }');
  const compilerOptions = {
    target: 'ES2025',
    module: 'NodeNext',
    moduleResolution: 'NodeNext',
    strict: true,
    skipLibCheck: true,
    types: ['node'],
  };
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions, files: ['names.ts'] }));
  const run = (...args) => {
    const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd: folder, encoding: 'utf8' });
    assert.equal(status, 0, `${stdout}${stderr}`);
  };
  run(join(root, 'node_modules', 'typescript', 'bin', 'tsc'), '-p', '.');
  run('names.js');
});
