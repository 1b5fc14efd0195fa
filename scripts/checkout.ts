// Installs a checkout. This module has no dependencies, because it runs before the installation.
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { lockCheckout } from './build-lock.ts';
import { npmCommand } from './portable.ts';
import { restoreModes } from './unpacked.ts';

export const root = dirname(dirname(fileURLToPath(import.meta.url)));

const stampPath = join(root, 'node_modules', '.quorate-lock-digest');

/** Runs a build. If the build fails, the process ends with the cause, and without a stack trace. */
export async function buildOrExit<T>(build: () => T | Promise<T>): Promise<T> {
  try {
    const unlock = await lockCheckout(root, () => console.error('Waiting for another build in this checkout…'));
    restoreModes(root);
    const result = await build();
    unlock();
    return result;
  } catch (error) {
    const message = error instanceof Error ? error.message : String(error);
    // esbuild has already printed its errors with their lines.
    const isPrinted = error instanceof Error && 'errors' in error && 'warnings' in error;
    console.error(`The build failed: ${isPrinted ? 'esbuild has found the errors above' : message}`);
    process.exit(1);
  }
}

/** @param name for the error */
function run(name: string, [command = '', ...args]: string[]) {
  const { error, status, signal } = spawnSync(command, args, { cwd: root, stdio: ['ignore', 2, 2] });
  if (error) throw new Error(`cannot run ${name}: ${error.message}`);
  if (status !== 0) throw new Error(`${name} exited with ${status ?? signal}`);
}

/** The build tools are native programs, so an installation fits only one platform. */
const stamp = () =>
  createHash('sha256')
    .update(readFileSync(join(root, 'package-lock.json')))
    .update(`${process.platform} ${process.arch}`)
    .digest('hex');

/** Tells whether the build tools are there. An installation for production leaves them out. */
export function hasBuildTools() {
  const { devDependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  return Object.keys(devDependencies).every((name) => existsSync(join(root, 'node_modules', name, 'package.json')));
}

/** Notes that the dependencies are those of the lock file. */
export const markInstalled = () => writeFileSync(stampPath, stamp());

/** Installs the dependencies, unless a complete installation of this lock file is there. */
export function install() {
  if (existsSync(stampPath) && readFileSync(stampPath, 'utf8') === stamp() && hasBuildTools()) return;
  console.error('Installing the dependencies with npm…');
  rmSync(stampPath, { force: true });
  // `--include` overrides NODE_ENV=production and the setting `omit`. The lock file has the checksum of each package.
  const options = ['--include=dev', '--include=optional', '--prefer-offline', '--ignore-scripts'];
  // `npm install --global` of the checkout passes its settings on to this command.
  const place = ['--global=false', '--location=project', `--prefix=${root}`];
  run('npm ci', npmCommand('ci', ...options, ...place, '--no-audit', '--no-fund', '--loglevel=error'));
  markInstalled();
}

/** Runs the compiler of TypeScript with this configuration. */
export function runTsc(project: string): void {
  run('tsc', [process.execPath, join(root, 'node_modules', 'typescript', 'bin', 'tsc'), '--project', project]);
}
