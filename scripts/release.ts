// Prepares a release: `npm run release -- 0.2.0` changes all versions and the changelog, and builds the tarballs with
// their checksums and a software bill of materials. CONTRIBUTING.md has the steps after it.
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './checkout.ts';
import { billOfMaterials } from './package/licenses.ts';
import { npmCommand } from './portable.ts';
import { changelogOf, withVersion } from './release-text.ts';

const packages = join(root, '.build', 'packages');
const dist = join(root, '.build', 'libraries', 'quorate', 'dist');

function fail(message: string): never {
  console.error(`release: ${message}`);
  process.exit(1);
}

function run(command: string, ...args: string[]): string {
  const [program = '', ...words] = command === 'npm' ? npmCommand(...args) : [command, ...args];
  const { status, stdout } = spawnSync(program, words, {
    cwd: root,
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  if (status !== 0) fail(`\`${command} ${args.join(' ')}\` exited with ${status}`);
  return stdout;
}

/** The manifests name the address from which this checkout was cloned, if others can reach it. */
function writeRepository() {
  const remote = spawnSync('git', ['remote', 'get-url', 'origin'], { cwd: root, encoding: 'utf8' }).stdout.trim();
  const [, host, path] = /^(?:https:\/\/|(?:ssh:\/\/)?git@)([^/:]+)[/:](.+?)(?:\.git)?$/.exec(remote) ?? [];
  if (host === undefined) return;
  const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  manifest.repository = { type: 'git', url: `git+https://${host}/${path}.git` };
  writeFileSync(join(root, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`);
}

const [version = ''] = process.argv.slice(2);
if (!/^\d+\.\d+\.\d+(-[\w.]+)?$/.test(version)) fail('name the new version, for example `npm run release -- 0.2.0`');
if (run('git', 'status', '--porcelain') !== '') fail('commit or remove the changes in this checkout first');
const { version: current } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
const changelog = changelogOf(
  readFileSync(join(root, 'CHANGELOG.md'), 'utf8'),
  version,
  new Date().toISOString().slice(0, 10),
);
if (changelog === undefined)
  fail(`CHANGELOG.md needs a section \`## ${version} (unreleased)\` that says what has changed`);

writeFileSync(join(root, 'CHANGELOG.md'), changelog);
const versioned = ['*package.json', '*version.ts', '*client-options.ts', '*Chart.yaml'];
for (const path of run('git', 'ls-files', ...versioned)
  .trim()
  .split('\n')) {
  const text = readFileSync(join(root, path), 'utf8');
  writeFileSync(join(root, path), withVersion(text, current, version));
}
writeRepository();
run('npm', 'install', '--package-lock-only', '--ignore-scripts', '--no-audit', '--no-fund');
process.stdout.write(run('npm', 'run', '--silent', 'package', '--', '--test'));
const lists = readdirSync(dist, { recursive: true, encoding: 'utf8' })
  .filter((path) => path.endsWith('third-party-licenses.txt'))
  .map((path) => readFileSync(join(dist, path), 'utf8'));
const materials = JSON.stringify(billOfMaterials(version, lists), null, 2);
writeFileSync(join(packages, `quorate-${version}.cdx.json`), `${materials}\n`);
const sums = readdirSync(packages)
  .filter((name) => name !== 'SHA256SUMS')
  .map(
    (name) =>
      `${createHash('sha256')
        .update(readFileSync(join(packages, name)))
        .digest('hex')}  ${name}\n`,
  );
writeFileSync(join(packages, 'SHA256SUMS'), sums.join(''));
console.log(`release: ${version} is in ${packages}; CONTRIBUTING.md has the next steps`);
