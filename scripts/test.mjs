// Runs the built test files (`*.test.js`) of the workspace and the checks of the repository (`*.test.mjs`).
//
//     npm test                    the quick tests
//     npm test -- --long          the tests that scripts/long-tests.mjs selects
//     npm test -- packages/raft   all tests of folders or files; further options go to `node --test`
import { spawnSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { availableParallelism } from 'node:os';
import { dirname, join, relative, sep } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { isLongTest, shortPathOf } from './long-tests.mjs';
import { sourceOf } from './portable.mjs';

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const batchFilesMax = 20;
/** A test file that hangs fails after this time. */
const timeoutMs = 15 * 60_000;
/** Matches the code of a test file that changes or measures its whole process, or has hooks for all tests in it. */
const needsOwnProcess =
  /^(?:before|after)Each\(|^process\.env\.\w+ =|Reflect\.deleteProperty|setFlagsFromString|syncBuiltinESMExports|memoryUsage|getActiveResourcesInfo/m;

/**
 * Omits the built files whose source no longer exists.
 * @returns {string[]}
 */
function testFiles(folder) {
  if (statSync(folder).isFile()) return [folder];
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    if (entry.name === 'node_modules' || entry.name.startsWith('.')) return [];
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return testFiles(path);
    return /\.test\.m?js$/.test(entry.name) && existsSync(sourceOf(root, path)) ? [path] : [];
  });
}

const nameOf = (path) => relative(root, path).replaceAll(sep, '/');

/**
 * Lets the quick test files of a package share processes, because loading the package takes longer than most tests.
 * @param {string[]} files
 * @param {string} folder gets a file for each batch, which imports its test files
 */
function batchesOf(files, folder) {
  const alone = [];
  const packages = new Map();
  for (const path of files) {
    const name = shortPathOf(nameOf(path)).split('/')[0];
    if (isLongTest(nameOf(path)) || needsOwnProcess.test(readFileSync(path, 'utf8'))) alone.push(path);
    else packages.set(name, [...(packages.get(name) ?? []), path]);
  }
  const batches = [...packages].flatMap(([name, paths]) =>
    Array.from({ length: Math.ceil(paths.length / batchFilesMax) }, (_, i) => {
      const own = paths.slice(i * batchFilesMax, (i + 1) * batchFilesMax);
      const batch = join(folder, `${name}-${i + 1}.test.mjs`);
      writeFileSync(batch, own.map((path) => `import ${JSON.stringify(pathToFileURL(path))};\n`).join(''));
      return batch;
    }),
  );
  return [...batches, ...alone];
}

const words = process.argv.slice(2);
const folders = words.filter((word) => !word.startsWith('-'));
const options = words.filter((word) => word.startsWith('-') && word !== '--long');
const filesIn = (names) => names.flatMap((folder) => testFiles(join(root, folder)));
const files =
  folders.length > 0
    ? filesIn(folders)
    : filesIn(['packages', 'examples', 'bench', 'conformance', 'fuzz', 'scripts']).filter(
        (path) => isLongTest(nameOf(path)) === words.includes('--long'),
      );
if (files.length === 0) {
  console.error('test: no test files found');
  process.exit(1);
}
mkdirSync(join(root, '.build'), { recursive: true });
const batchFolder = mkdtempSync(join(root, '.build', 'tests-'));
const reporter = options.some((option) => option.startsWith('--test-reporter')) ? [] : ['--test-reporter=dot'];
// Many tests wait for timers and for other processes, so that one file for each processor would leave them idle.
const limits = [`--test-concurrency=${availableParallelism() + 1}`, `--test-timeout=${timeoutMs}`];
const args = ['--enable-source-maps', '--test', ...limits, ...reporter, ...options, ...batchesOf(files, batchFolder)];
// No test leaves the machine, and Node.js 20 needs 150 ms to load extra authorities at each of the many starts.
const inherited = Object.entries(process.env).filter(([name]) => !/^(NODE_EXTRA_CA_CERTS$|AWS_)/.test(name));
// A backup without keys would ask the metadata service of a cloud for the role of this machine.
const env = { ...Object.fromEntries(inherited), AWS_EC2_METADATA_DISABLED: 'true' };
const result = spawnSync(process.execPath, args, { cwd: root, env, stdio: 'inherit' });
rmSync(batchFolder, { recursive: true });
process.exit(result.status ?? 1);
