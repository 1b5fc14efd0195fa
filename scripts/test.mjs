// Runs all built test files (`*.test.js`) of the workspace and the checks of the repository (`scripts/*.test.mjs`).
// `npm test -- packages/raft` runs one folder or file; further options go to node --test. The tests that drive the
// dashboard in a browser take a minute, so they run only when their folder is named, as CI does.
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { sourceOf } from './portable.mjs';

const root = dirname(dirname(fileURLToPath(import.meta.url)));

/** Omits the built files whose source no longer exists. */
function testFiles(folder) {
  if (statSync(folder).isFile()) return [folder];
  const found = [];
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    if (entry.name === 'node_modules' || entry.name.startsWith('.')) continue;
    const path = join(folder, entry.name);
    if (entry.isDirectory()) found.push(...testFiles(path));
    else if (/\.test\.m?js$/.test(entry.name) && existsSync(sourceOf(root, path))) found.push(path);
  }
  return found;
}

const folders = process.argv.slice(2).filter((argument) => !argument.startsWith('-'));
const options = process.argv.slice(2).filter((argument) => argument.startsWith('-'));
const needsBrowser = (path) => /^dashboardSuite\(/m.test(readFileSync(path, 'utf8'));
const filesIn = (names) => names.flatMap((folder) => testFiles(join(root, folder)));
const files =
  folders.length > 0
    ? filesIn(folders)
    : filesIn(['packages', 'examples', 'bench', 'conformance', 'fuzz', 'scripts']).filter(
        (path) => !needsBrowser(path),
      );
if (files.length === 0) {
  console.error('test: no test files found');
  process.exit(1);
}
const reporter = options.some((option) => option.startsWith('--test-reporter')) ? [] : ['--test-reporter=dot'];
// Many tests wait for timers and for other processes, so that one file for each processor would leave them idle.
const concurrency = `--test-concurrency=${availableParallelism() + 1}`;
const args = ['--enable-source-maps', '--test', concurrency, ...reporter, ...options, ...files];
// No test leaves the machine, and Node.js 20 needs 150 ms to load extra authorities at each of the many starts.
const inherited = Object.entries(process.env).filter(([name]) => !/^(NODE_EXTRA_CA_CERTS$|AWS_)/.test(name));
// A backup without keys would ask the metadata service of a cloud for the role of this machine.
const env = { ...Object.fromEntries(inherited), AWS_EC2_METADATA_DISABLED: 'true' };
const result = spawnSync(process.execPath, args, {
  cwd: root,
  env,
  stdio: 'inherit',
});
process.exit(result.status ?? 1);
