// Runs the commands with which the packages are tried.
import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../checkout.mjs';
import { npmCommand } from '../portable.mjs';

export const tarballFolder = join(root, '.build', 'packages');
const timeoutMs = 240_000;

/** @param {string} name such as `quorate` or `quorate-raft` */
export function tarballOf(name) {
  const file = readdirSync(tarballFolder).find((one) => new RegExp(`^${name}-\\d.*\\.tgz$`).test(one));
  if (file === undefined) throw new Error(`there is no tarball of ${name}`);
  return join(tarballFolder, file);
}

/**
 * Resolves with the output of a command, or rejects with it.
 * @param {string} cwd
 * @param {readonly string[]} command
 * @param {NodeJS.ProcessEnv} variables
 * @returns {Promise<string>}
 */
export function run(cwd, [program, ...args], variables = {}) {
  return new Promise((resolve, reject) => {
    const options = { cwd, env: { ...process.env, ...variables }, timeout: timeoutMs };
    execFile(program, args, options, (error, stdout) => {
      if (error === null) resolve(stdout);
      else reject(new Error(`${error.killed ? `No end within ${timeoutMs} ms. ` : ''}${error.message}${stdout}`));
    }).stdin?.end();
  });
}

/** With these variables, npm asks the registry only for packages. */
export const quietNpm = { npm_config_audit: 'false', npm_config_fund: 'false', npm_config_update_notifier: 'false' };

/** @param {string} folder @param {string[]} args */
export const npmInstall = (folder, ...args) => run(folder, npmCommand('install', ...args), quietNpm);

/** Creates a project without dependencies. @param {string} folder */
export function createProject(folder) {
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'package.json'), '{ "private": true }\n');
  return folder;
}

/** Adds the programs that use the packages. @param {string} folder */
export function addPrograms(folder) {
  cpSync(join(root, 'scripts', 'package', 'project'), folder, { recursive: true });
  return folder;
}
