// Runs the commands with which the packages are tried.
import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../checkout.ts';
import { npmCommand } from '../portable.ts';

export const tarballFolder = join(root, '.build', 'packages');
const timeoutMs = 240_000;

/** @param name such as `quorate` or `quorate-raft` */
export function tarballOf(name: string) {
  const file = readdirSync(tarballFolder).find((one) => new RegExp(`^${name}-\\d.*\\.tgz$`).test(one));
  if (file === undefined) throw new Error(`there is no tarball of ${name}`);
  return join(tarballFolder, file);
}

/** Resolves with the output of a command, or rejects with it. */
export function run(
  cwd: string,
  [program = '', ...args]: readonly string[],
  variables: NodeJS.ProcessEnv = {},
): Promise<string> {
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

export const npmInstall = (folder: string, ...args: string[]) => run(folder, npmCommand('install', ...args), quietNpm);

/** Creates a project without dependencies. */
export function createProject(folder: string) {
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'package.json'), '{ "private": true }\n');
  return folder;
}

/** Adds the programs that use the packages. */
export function addPrograms(folder: string) {
  cpSync(join(root, 'scripts', 'package', 'project'), folder, { recursive: true });
  return folder;
}
