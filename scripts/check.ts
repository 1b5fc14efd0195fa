// Runs the static checks and the quick tests: types, lint and format, dead code, and the
// generated references. The tests include the layer check.
import { spawnSync } from 'node:child_process';
import { root } from './checkout.ts';

const skipTests = process.argv.includes('--no-tests');
type Step = [name: string, args: string[]];

const steps: Step[] = [
  ...['tsconfig.json', 'tsconfig.browser.json', 'tsconfig.javascript.json'].map(
    (project): Step => [`types of ${project}`, ['node_modules/typescript/bin/tsc', '--project', project]],
  ),
  ['lint and format', ['node_modules/@biomejs/biome/bin/biome', 'ci', '--error-on-warnings', '.']],
  ['dead code', ['node_modules/knip/bin/knip.js', '--no-progress', '--no-config-hints']],
  ['generated references', ['scripts/docs/main.ts', '--check']],
];
if (!skipTests) steps.push(['tests', ['scripts/test.ts']]);

let failed = 0;
for (const [name, args] of steps) {
  console.log(`== ${name}`);
  const result = spawnSync(process.execPath, args, { cwd: root, stdio: 'inherit' });
  if (result.status !== 0) {
    failed++;
    console.error(`== ${name}: failed`);
  }
}
console.log(failed === 0 ? 'check: all passed' : `check: ${failed} of ${steps.length} failed`);
process.exit(failed === 0 ? 0 : 1);
