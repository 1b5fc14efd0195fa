// Runs the tests.
//
//     npm test                        the quick tests
//     npm test -- --long              the long tests (`*.long.test.ts`)
//     npm test -- --nightly           the longest tests (`*.nightly.test.ts`)
//     npm test -- packages/raft/src   all tests of folders, files or modules; further options go to `node --test`
//
// Only long tests may run `bin/quorate`. With `--bundle`, which `npm test` passes, this script bundles that command
// before long tests.
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { root } from './checkout.ts';
import { testEnvironment } from './test-environment.ts';
import { isLongTest, isTest, packageOf, testFiles, testsOfTier, testTimeoutMs } from './test-files.ts';

const batchFilesMax = 120;
/** In a run of a whole tier, smaller packages share their processes with each other. */
const ownBatchFilesMin = 20;
/**
 * The quick tests run much code for a short time, and keep all processors busy. So they save a quarter of their time if
 * V8 optimizes less code and collects less often. The long tests and the suites run with the defaults.
 */
const quickFlags = [
  '--no-turbofan',
  '--no-parallel-scavenge',
  '--external-memory-accounted-in-global-limit',
  '--initial-old-space-size=512',
];
/** Matches the code of a test file that changes or measures its whole process, or has hooks for all tests in it. */
const needsOwnProcess =
  /^(?:before|after)Each\(|^process\.env\.\w+ =|Reflect\.deleteProperty|setFlagsFromString|syncBuiltinESMExports|memoryUsage|getActiveResourcesInfo/m;

/**
 * Lets the quick test files of a package share processes, because loading the package takes longer than most tests.
 * @param folder gets a file for each batch, which imports its test files
 * @param isWholeTier is false for chosen files, because the fixtures of a large package may change their process
 */
function batchesOf(files: string[], folder: string, isWholeTier: boolean) {
  const alone = files.filter((path) => isLongTest(path) || needsOwnProcess.test(readFileSync(path, 'utf8')));
  const shared = files.filter((path) => !alone.includes(path));
  const packages = shared.map((path) => packageOf(root, path));
  const groups = packages.map((name) =>
    isWholeTier && packages.filter((other) => other === name).length < ownBatchFilesMin ? 'others' : name,
  );
  const batches = [...new Set(groups)]
    .flatMap((name) => {
      const paths = shared.filter((_, i) => groups[i] === name);
      const count = Math.ceil(paths.length / batchFilesMax);
      const size = Math.ceil(paths.length / count);
      return Array.from({ length: count }, (_, i) => ({ name, paths: paths.slice(i * size, (i + 1) * size) }));
    })
    // Node.js starts the files in the order of their names. A large batch at the end would leave processors idle.
    .sort((a, b) => b.paths.length - a.paths.length)
    .map(({ name, paths }, i) => {
      const batch = join(folder, `${String(i).padStart(2, '0')}-${name}.test.mjs`);
      const imports = paths.map((path) => `import ${JSON.stringify(pathToFileURL(path))};\n`);
      // Later processes need the loaded modules before this process ends.
      writeFileSync(batch, `${imports.join('')}process.getBuiltinModule('node:module').flushCompileCache();\n`);
      return batch;
    });
  return [...batches, ...alone];
}

/** npm starts a script in the root, so a path may also be relative to the caller's folder. */
function testsNamed(name: string) {
  const folders = [process.env.INIT_CWD ?? '.', root];
  const found = folders.map((folder) => testFiles(resolve(folder, name))).find(({ length }) => length > 0);
  if (found !== undefined) return found;
  console.error(`test: ${name} has no tests`);
  process.exit(1);
}

/** The value of these options may also be the next word. */
const takesValue = /^--test-(?:name-pattern|skip-pattern|reporter|concurrency|timeout)$/;
const words = process.argv.slice(2).flatMap((word, i, all) => {
  if (takesValue.test(all[i - 1] ?? '')) return [];
  return takesValue.test(word) ? [`${word}=${all[i + 1] ?? ''}`] : [word];
});
const names = words.filter((word) => !word.startsWith('-'));
const tier = ['long', 'nightly'].find((name) => words.includes(`--${name}`)) ?? 'quick';
const options = words.filter((word) => word.startsWith('-') && ![`--${tier}`, '--bundle'].includes(word));
const files = names.length > 0 ? [...new Set(names.flatMap(testsNamed))] : testsOfTier(root, tier);
// A file such as `testing/installed.ts` runs only by its name, and counts as long.
const isQuick = files.every((path) => isTest(path) && !isLongTest(path));
if (words.includes('--bundle') && !isQuick) {
  const { status } = spawnSync(process.execPath, [join(import.meta.dirname, 'setup.mjs')], { stdio: 'inherit' });
  if (status !== 0) process.exit(status ?? 1);
}
mkdirSync(join(root, '.build'), { recursive: true });
const batchFolder = mkdtempSync(join(root, '.build', 'tests-'));
const hasReporter = options.some((option) => option.startsWith('--test-reporter='));
const reporter = hasReporter ? [] : [`--test-reporter=${new URL('test-reporter.ts', import.meta.url)}`];
// Many tests wait for timers and for other processes, so that one file for each processor would leave them idle.
const limits = [`--test-concurrency=${availableParallelism() + (isQuick ? 2 : 1)}`, `--test-timeout=${testTimeoutMs}`];
const preloads = ['limit-test-file.ts', 'overwrite-released.ts'].map(
  (name) => `--import=${new URL(name, import.meta.url)}`,
);
const flags = isQuick ? quickFlags : [];
const batches = batchesOf(files, batchFolder, names.length === 0);
const args = [...flags, ...preloads, '--test', ...limits, ...reporter, ...options, ...batches];
const result = spawnSync(process.execPath, args, { cwd: root, env: testEnvironment, stdio: 'inherit' });
rmSync(batchFolder, { recursive: true });
process.exit(result.status ?? 1);
