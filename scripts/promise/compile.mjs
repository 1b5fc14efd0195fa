// Compiles programs against the declarations of today's packages.
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../checkout.mjs';

/**
 * Writes each result beside its source, also if its types are wrong. The name of an error is its line of code.
 * @param {string} folder has the file `tsconfig.base.json`
 * @param {readonly string[]} paths relative to the folder
 * @param {object} options further options of the compiler
 * @returns {Omit<import('./verdict.mjs').Failure, 'release'>[]}
 */
export function compile(folder, paths, options = {}) {
  if (paths.length === 0) return [];
  const compilerOptions = {
    types: ['node'],
    noUnusedLocals: false,
    skipLibCheck: true,
    composite: false,
    declaration: false,
    declarationMap: false,
    sourceMap: false,
    // The modules that pass on today's names do not tell types from values.
    verbatimModuleSyntax: false,
    isolatedModules: false,
    ...options,
  };
  const config = { extends: './tsconfig.base.json', compilerOptions, files: paths };
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify(config));
  const args = [join(root, 'node_modules', 'typescript', 'bin', 'tsc'), '--pretty', 'false'];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd: folder, encoding: 'utf8' });
  const errors = [...stdout.matchAll(/^(\S.*?)\((\d+),\d+\): error (.*(?:\n .*)*)/gm)];
  if (status !== 0 && errors.length === 0) throw new Error(`tsc has failed: ${stdout}${stderr}`);
  return errors.map(([, path, line, details]) => {
    const name = readFileSync(join(folder, path), 'utf8').split('\n')[Number(line) - 1].trim();
    return { path, name, details };
  });
}
