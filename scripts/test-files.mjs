// Finds test files by their sources. `npm test` leaves out `NAME.long.test.ts` and `NAME.nightly.test.ts`.
import { readdirSync, statSync } from 'node:fs';
import { basename, dirname, join, relative, sep } from 'node:path';
import { builtOf, sourceOf } from './portable.mjs';

/** @param {string} path */
const isTest = (path) => /\.test\.(?:ts|mjs)$/.test(path);

/** Returns `quick`, `long` or `nightly`. @param {string} path */
export const tierOf = (path) => /\.(long|nightly)\.test\.\w+$/.exec(path)?.[1] ?? 'quick';

/** @param {string} path */
export const isLongTest = (path) => tierOf(path) !== 'quick';

/** @param {string} folder @returns {string[]} */
function testsIn(folder) {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    if (['node_modules', 'dist'].includes(entry.name) || entry.name.startsWith('.')) return [];
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return testsIn(path);
    return isTest(path) ? [path] : [];
  });
}

/**
 * Returns the tests of a module, or of the module that a test is named after.
 * @param {string} path
 */
function testsBeside(path) {
  const stemOf = (/** @type {string} */ name) =>
    name.replace(/(?:\.long|\.nightly)?(?:\.test)?(?:\.(?:tsx?|m?js))?$/, '');
  if (!statSync(dirname(path), { throwIfNoEntry: false })?.isDirectory()) return [];
  return readdirSync(dirname(path))
    .filter((name) => isTest(name) && stemOf(name) === stemOf(basename(path)))
    .map((name) => join(dirname(path), name));
}

/**
 * Returns the files that Node.js runs for the tests of a folder, a test file or a module.
 * @param {string} root the checkout
 * @param {string} path an absolute path of a source or of its compiled form
 */
export function testFiles(root, path) {
  const source = sourceOf(root, path);
  const stats = statSync(source, { throwIfNoEntry: false });
  if (stats?.isDirectory()) return testsIn(source).map((one) => builtOf(root, one));
  // A file such as `testing/installed.ts` has tests that run only by its name.
  const beside = stats !== undefined && isTest(source) ? [] : testsBeside(source);
  const isProgram = stats !== undefined && (isTest(source) || basename(dirname(source)) === 'testing');
  return (beside.length === 0 && isProgram ? [source] : beside).map((one) => builtOf(root, one));
}

/** Returns all test files of a tier. @param {string} root the checkout @param {string} tier */
export const testsOfTier = (root, tier) =>
  ['packages', 'examples', 'bench', 'conformance/src', 'fuzz', 'scripts']
    .flatMap((name) => testFiles(root, join(root, name)))
    .filter((path) => tierOf(path) === tier);

/** Returns the name of a package, or a folder of the root. @param {string} root the checkout @param {string} path */
export const packageOf = (root, path) =>
  relative(root, path)
    .split(sep)
    .find((part) => part !== 'packages');

/** A test or a test file that hangs fails after this time. */
export const testTimeoutMs = 15 * 60_000;
