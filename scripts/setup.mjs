// Prepares a checkout with only Node.js and npm: installs the dependencies when the lock file has changed, and builds
// what has changed. Every npm command of the project runs this script first; it has no dependencies itself.
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { npmCommand } from './portable.mjs';

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const stampPath = join(root, 'node_modules', '.quorate-lock-digest');

function fail(message) {
  console.error(`setup: ${message}`);
  process.exit(1);
}

/** @param {string[]} words */
function run([command, ...args]) {
  const result = spawnSync(command, args, {
    cwd: root,
    stdio: ['ignore', 2, 2],
  });
  if (result.error) fail(`cannot run ${command}: ${result.error.message}`);
  if (result.status !== 0) fail(`\`${command} ${args.join(' ')}\` exited with ${result.status ?? result.signal}`);
}

function checkNodeVersion() {
  const [major, minor] = process.versions.node.split('.').map(Number);
  if (major < 20 || (major === 20 && minor < 19))
    fail(`Node.js 20.19 or newer is required, this is ${process.versions.node}`);
}

const lockDigest = () =>
  createHash('sha256')
    .update(readFileSync(join(root, 'package-lock.json')))
    .digest('hex');

/** Notes that the dependencies are those of the lock file. */
export function markInstalled() {
  mkdirSync(dirname(stampPath), { recursive: true });
  writeFileSync(stampPath, lockDigest());
}

function install() {
  if (existsSync(stampPath) && readFileSync(stampPath, 'utf8') === lockDigest()) return;
  console.error('Installing the dependencies with npm…');
  run(npmCommand('ci', '--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error'));
  markInstalled();
}

/**
 * Installs the dependencies and bundles the command.
 * @param {boolean} compiles whether to compile all packages as well, for their tests and types
 */
export async function setUp(compiles) {
  checkNodeVersion();
  install();
  if (compiles) run([process.execPath, join(root, 'node_modules', 'typescript', 'bin', 'tsc'), '-b']);
  await import('./bundle.mjs');
  if (compiles) {
    const { forwardModules } = await import('./package/modules.mjs');
    forwardModules();
  }
}

// The checkout may be reached through a link.
if (realpathSync(process.argv[1] ?? '') === fileURLToPath(import.meta.url)) await setUp(true);
