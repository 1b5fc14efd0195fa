// Tries the packages with package managers, bundlers, runtimes, systems and frameworks, and prints a table. Arguments
// choose rows by the beginning of their names. `--packed` uses the tarballs of the last `npm run package`.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { addPrograms, createProject, npmInstall, tarballOf } from '../package/commands.ts';
import { packAll } from '../package/pack.ts';
import { rows } from './rows.ts';

const { values, positionals } = parseArgs({ options: { packed: { type: 'boolean' } }, allowPositionals: true });
const chosen = (positionals.length > 0 ? positionals : ['']).flatMap((word) => {
  const found = rows.filter(({ name }) => name.toLowerCase().startsWith(word.toLowerCase()));
  if (found.length === 0) throw new Error(`${word} is none of ${rows.map(({ name }) => name).join(', ')}`);
  return found;
});
if (!values.packed) await packAll();
// The space is part of the test.
const folder = mkdtempSync(join(tmpdir(), 'quorate platforms '));
const installed = addPrograms(createProject(join(folder, 'installed')));
await npmInstall(installed, ...['quorate', 'quorate-api', 'quorate-client', 'quorate-raft'].map(tarballOf));

const failures = [];
console.log('| kind | name | result | seconds |\n| --- | --- | --- | ---: |');
for (const { kind, name, check, skip } of chosen) {
  const startMs = performance.now();
  let result = skip ? `skipped: ${skip}` : 'ok';
  try {
    if (!skip) await check({ installed, own: mkdtempSync(join(folder, 'row-')) });
  } catch (error) {
    result = 'failed';
    failures.push(`\n${name}: ${error}`);
  }
  console.log(`| ${kind} | ${name} | ${result} | ${((performance.now() - startMs) / 1000).toFixed(0)} |`);
}
if (failures.length === 0) rmSync(folder, { recursive: true });
else {
  console.error(`${failures.join('\n')}\nThe projects are in ${folder}`);
  process.exitCode = 1;
}
