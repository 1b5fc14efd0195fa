// Installs the tarballs into an empty project outside the checkout, and uses them there as a newcomer would.
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { root } from '../bundling.mjs';

const project = fileURLToPath(new URL('project', import.meta.url));
/** The limits for all packages together, and for the client, which also runs in serverless functions. */
const installedBytesMax = 12_000_000;
const clientBytesMax = 2_000_000;

/**
 * @param {string} folder
 * @returns {{ files: number, bytes: number }}
 */
function sizeOf(folder) {
  let [files, bytes] = [0, 0];
  for (const entry of readdirSync(folder, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue;
    files += 1;
    bytes += statSync(join(entry.parentPath, entry.name)).size;
  }
  return { files, bytes };
}

/**
 * @param {readonly string[]} tarballs
 * @param {boolean} hasRunners whether to try the test runners vitest and Jest, which npm installs for it
 */
export function tryPackages(tarballs, hasRunners) {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-package-'));
  /** @param {string} what @param {string} command @param {string[]} args */
  const run = (what, command, ...args) => {
    const startMs = performance.now();
    const { status, stdout, stderr } = spawnSync(command, args, {
      cwd: folder,
      encoding: 'utf8',
      timeout: 180_000,
      shell: process.platform === 'win32',
    });
    const seconds = ((performance.now() - startMs) / 1000).toFixed(1);
    console.log(`${status === 0 ? 'ok    ' : 'failed'} ${seconds.padStart(5)} s  ${what}`);
    if (status === 0) return stdout;
    console.error(`${stdout}${stderr}`);
    throw new Error(`${what} failed in ${folder}`);
  };
  cpSync(project, folder, { recursive: true });
  writeFileSync(join(folder, 'package.json'), '{ "private": true }\n');
  run('npm install of the tarballs', 'npm', 'install', '--no-audit', '--no-fund', ...tarballs);
  const { files, bytes } = sizeOf(join(folder, 'node_modules'));
  console.log(`                ${files} files, ${(bytes / 1e6).toFixed(1)} MB`);
  if (bytes > installedBytesMax) throw new Error(`the packages take more than ${installedBytesMax} bytes`);
  const client = sizeOf(join(folder, 'node_modules', '@quorate', 'client'));
  console.log(`                ${(client.bytes / 1e6).toFixed(1)} MB of them for the client`);
  if (client.bytes > clientBytesMax) throw new Error(`the client takes more than ${clientBytesMax} bytes`);
  const importMs = run('import of the client', process.execPath, 'import-time.mjs').trim();
  console.log(`                ${importMs} ms without the start of Node.js`);
  run('npx quorate --version', 'npx', '--no-install', 'quorate', '--version');
  run('import', process.execPath, 'member.mjs');
  run('require', process.execPath, 'member.cjs');
  run('the libraries', process.execPath, 'libraries.mjs');
  for (const name of ['api', 'bbolt', 'testing']) {
    const readme = readFileSync(join(folder, 'node_modules', '@quorate', name, 'README.md'), 'utf8');
    writeFileSync(
      join(folder, `${name}.mjs`),
      /```js\n([\s\S]*?)```/.exec(readme)?.[1] ?? 'throw new Error("no example")',
    );
    run(`the example of @quorate/${name}`, process.execPath, `${name}.mjs`);
  }
  const tsc = join(root, 'node_modules', 'typescript', 'bin', 'tsc');
  run('TypeScript without @types/node', process.execPath, tsc, '-p', '.');
  run('TypeScript for a bundler', process.execPath, tsc, '-p', 'tsconfig.bundler.json');
  if (hasRunners) {
    run('npm install of the test runners', 'npm', 'install', '--no-audit', '--no-fund', 'vitest', 'jest');
    run('vitest', 'npx', '--no-install', 'vitest', 'run', 'vitest.spec.mjs');
    run('Jest', 'npx', '--no-install', 'jest', 'jest.spec.js');
  }
  rmSync(folder, { recursive: true });
}
