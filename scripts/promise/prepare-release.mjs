// Selects the programs of a release, and compiles them against today's packages.
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { codeBlocks } from '../package/code-blocks.mjs';
import { compile } from './compile.mjs';
import { PublishedNames } from './published-names.mjs';
import { ReleaseFiles } from './release-files.mjs';
import { qualify } from './select.mjs';
import { stageRelease } from './stage-release.mjs';

/** The other examples have tests that start them. The programs for the compiler are not meant to run. */
const kinds = /** @type {const} */ ([
  ['test', /\.test\.(?:ts|mjs)$/],
  ['example', /^packages\/[^/]+\/examples\/[^/]+\.mjs$/],
  ['types', /^scripts\/package\/project\/[^/]+\.mts$/],
  ['block', /\.md\.\d+\.m[jt]s$/],
]);

/** @typedef {import('./select.mjs').Program & { release: string, kind: (typeof kinds)[number][0] }} ReleasedProgram */

/** Writes each block of code into a file beside its page, such as `README.md.1.mjs`. @param {ReleaseFiles} files */
function extractBlocks(files) {
  for (const page of [...files.paths].filter((path) => path.endsWith('.md'))) {
    for (const [index, { code, isTypeScript }] of codeBlocks(files.read(page)).entries()) {
      // Most blocks of the reference are declarations.
      if (!code.includes('import ')) continue;
      const path = `${page}.${index + 1}.${isTypeScript ? 'mts' : 'mjs'}`;
      writeFileSync(join(files.folder, path), code);
      files.paths.add(path);
    }
  }
}

/**
 * A program keeps its own types of Node.js when it upgrades Quorate, and the releases were written for those of
 * Node.js 20. Returns the compiler's options for these types.
 * @param {string} folder
 */
function typesOfReleases(folder) {
  const types = join(folder, '.types');
  mkdirSync(types);
  symlinkSync(
    dirname(fileURLToPath(import.meta.resolve('node20-types/package.json'))),
    join(types, 'node'),
    'junction',
  );
  return { typeRoots: [types] };
}

/**
 * @param {string} release the commit
 * @param {string} folder gets the compiled programs, at their paths in the release
 * @returns {{ programs: ReleasedProgram[], failures: import('./verdict.mjs').Failure[] }}
 */
export function prepareRelease(release, folder) {
  const files = new ReleaseFiles(release, folder);
  extractBlocks(files);
  const names = new PublishedNames(files);
  const programs = [...files.paths].flatMap((path) => {
    const [kind] = kinds.find(([, pattern]) => pattern.test(path)) ?? [];
    const program = kind && qualify(files, names, path);
    return kind && program ? [{ ...program, release, kind }] : [];
  });
  stageRelease(files, names, programs);
  const typed = new Set(
    programs.flatMap(({ parts, modules }) => [...parts, ...modules].filter((path) => /\.m?ts$/.test(path))),
  );
  const scripts = programs.filter(({ kind, path }) => kind !== 'test' && path.endsWith('.mjs')).map(({ path }) => path);
  const asJavaScript = {
    allowJs: true,
    checkJs: true,
    noEmit: true,
    noImplicitAny: false,
    noUncheckedIndexedAccess: false,
  };
  // The releases have a declaration of node:sqlite, which the types of Node.js 20 lack.
  const declarations = [...files.paths].filter((path) => path.endsWith('/node-sqlite.d.ts'));
  const ownTypes = typesOfReleases(folder);
  const scriptErrors = compile(folder, [...scripts, ...declarations], { ...asJavaScript, ...ownTypes });
  // A block that uses a name without declaring it is only a part of a program.
  const fragments = new Set(
    scriptErrors
      .filter(({ path, details }) => path.includes('.md.') && /^TS(?:2304|18004)/.test(details))
      .map(({ path }) => path),
  );
  // The releases have checked the types of their examples, but not those of their blocks of JavaScript.
  const errors = [
    ...compile(folder, [...typed], ownTypes),
    ...scriptErrors.filter(({ path }) => !path.includes('.md.')),
  ];
  return {
    programs: programs.filter(({ path }) => !fragments.has(path)),
    failures: errors.map((error) => ({ ...error, release })),
  };
}
