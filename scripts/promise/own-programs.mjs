// Compiles and runs the programs in scripts/released, which cover what the files of the releases leave out.
import { copyFileSync, mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../checkout.mjs';
import { run } from '../package/commands.mjs';
import { compile } from './compile.mjs';

/**
 * @param {string} folder a new folder in the checkout
 * @returns {Promise<{ count: number, failures: import('./verdict.mjs').Failure[] }>}
 */
export async function checkOwnPrograms(folder) {
  const paths = readdirSync(join(root, 'scripts', 'released'))
    .filter((name) => name.endsWith('.ts'))
    .map((name) => `scripts/released/${name}`);
  mkdirSync(join(folder, 'scripts', 'released'), { recursive: true });
  for (const path of ['tsconfig.base.json', ...paths]) copyFileSync(join(root, path), join(folder, path));
  const failures = compile(folder, paths);
  for (const path of paths) {
    await run(folder, [process.execPath, path.replace(/\.ts$/, '.js')]).catch(({ message }) =>
      failures.push({ path, name: 'run', details: message }),
    );
  }
  return { count: paths.length, failures: failures.map((failure) => ({ ...failure, release: 'HEAD' })) };
}
