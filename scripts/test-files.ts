// Finds test files. `npm test` leaves out `NAME.long.test.ts` and `NAME.nightly.test.ts`.
import { readdirSync, statSync } from 'node:fs';
import { basename, dirname, join, relative, sep } from 'node:path';

export const isTest = (path: string) => path.endsWith('.test.ts');

/** Returns `quick`, `long` or `nightly`. */
export const tierOf = (path: string) => /\.(long|nightly)\.test\.\w+$/.exec(path)?.[1] ?? 'quick';

export const isLongTest = (path: string) => tierOf(path) !== 'quick';

function testsIn(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    if (['node_modules', 'dist'].includes(entry.name) || entry.name.startsWith('.')) return [];
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return testsIn(path);
    return isTest(path) ? [path] : [];
  });
}

/** Returns the tests of a module, or of the module that a test is named after. */
function testsBeside(path: string) {
  const stemOf = (name: string) => name.replace(/(?:\.long|\.nightly)?(?:\.test)?(?:\.tsx?)?$/, '');
  if (!statSync(dirname(path), { throwIfNoEntry: false })?.isDirectory()) return [];
  return readdirSync(dirname(path))
    .filter((name) => isTest(name) && stemOf(name) === stemOf(basename(path)))
    .map((name) => join(dirname(path), name));
}

/** Returns the test files of a folder, a test file or a module. The path is absolute. */
export function testFiles(source: string): string[] {
  const stats = statSync(source, { throwIfNoEntry: false });
  if (stats?.isDirectory()) return testsIn(source);
  // A file such as `testing/installed.ts` has tests that run only by its name.
  const beside = stats !== undefined && isTest(source) ? [] : testsBeside(source);
  const isProgram = stats !== undefined && (isTest(source) || basename(dirname(source)) === 'testing');
  return beside.length === 0 && isProgram ? [source] : beside;
}

/**
 * Returns all test files of a tier.
 * @param root the checkout
 */
export const testsOfTier = (root: string, tier: string) =>
  ['packages', 'examples', 'bench', 'conformance/src', 'fuzz', 'scripts']
    .flatMap((name) => testFiles(join(root, name)))
    .filter((path) => tierOf(path) === tier);

/**
 * Returns the name of a package, or a folder of the root.
 * @param root the checkout
 */
export const packageOf = (root: string, path: string) =>
  relative(root, path)
    .split(sep)
    .find((part) => part !== 'packages');

/** A test or a test file that hangs fails after this time. */
export const testTimeoutMs = 15 * 60_000;
