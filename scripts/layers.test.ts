// Checks the sources against layers.json. It reports imports that the table does not allow, imports of internal files
// of other packages, and clocks, random numbers, timers, `process` or `node:` imports outside the edge folders. Pure
// code must not import edge files either. It also reports files that import each other in a circle.
import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, posix, relative, sep } from 'node:path';
import { test } from 'node:test';
import { root } from './checkout.ts';

interface Layer {
  readonly folder?: string;
  readonly imports: readonly string[];
  readonly edges: readonly string[];
}

const layers: Record<string, Layer> = JSON.parse(readFileSync(join(root, 'layers.json'), 'utf8')).packages;
const folderOf = (packageName: string) => layers[packageName]?.folder ?? join('packages', packageName);
const nameOfPackage = (specifier: string) => {
  if (specifier === 'quorate' || specifier.startsWith('quorate/')) return 'server';
  return /^@quorate\/([a-z-]+)/.exec(specifier)?.[1];
};

const isSource = (fileName: string) => /\.tsx?$/.test(fileName);
const isTest = (fileName: string) => /\.test\.tsx?$/.test(fileName);
const isTestCode = (fileName: string) => isTest(fileName) || fileName.includes('/testing/');
const isEdge = (layer: Layer, fileName: string) =>
  isTestCode(fileName) || layer.edges.some((path) => fileName === path || fileName.startsWith(`${path}/`));

/** These names of `node:net` only parse addresses, so pure code may use them. */
const addressParsers = ['isIP', 'SocketAddress'];

/** Returns the values that an import or export statement takes from its module; `*` stands for the whole module. */
function valuesOf(statement: string) {
  if (/^\s*(?:import|export) type\s/.test(statement)) return [];
  const list = /^\s*(?:import|export) \{([^}]*)\}/.exec(withoutCommentsAndStrings(statement))?.[1] ?? '*';
  return list
    .split(',')
    .map((item) => item.trim().split(' ')[0] ?? '')
    .filter((name) => name !== '' && name !== 'type');
}

/**
 * Returns those of `values` that a package exports from edge files. An entry point may export both kinds of code, so
 * each name counts with the file that it comes from.
 */
function edgeValues(packageName: string, specifier: string, values: string[]): string[] {
  const layer = layers[packageName] ?? assert.fail(packageName);
  const pathOf = (fileName: string) => join(root, folderOf(packageName), fileName);
  const stem = specifier.replace(/^(?:@quorate\/[a-z-]+|quorate)/, 'src');
  const entry = [`${stem}.ts`, `${stem}/index.ts`].find((fileName) => existsSync(pathOf(fileName)));
  if (entry === undefined || !isEdge(layer, entry)) return [];
  const exports = readFileSync(pathOf(entry), 'utf8').matchAll(/^export (\*|\{[^}]*\}) from '([^']+)'/gm);
  const pure = [...exports].flatMap(([statement, list, source = '']) => {
    const names = valuesOf(statement);
    const other = nameOfPackage(source);
    if (other !== undefined) return edgeValues(other, source, names).length === 0 ? names : [];
    const fileName = posix.join(posix.dirname(entry), source);
    if (isEdge(layer, fileName)) return [];
    if (list !== '*') return names;
    return readFileSync(pathOf(fileName), 'utf8').match(/(?<=^export (?:\w+ )?(?:class|const|function) )\w+/gm) ?? [];
  });
  return values.filter((name) => !pure.includes(name));
}

function* sources(folder: string): Generator<string> {
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) yield* sources(path);
    else if (isSource(entry.name)) yield path;
  }
}

/** Replaces comments and strings with spaces, so that only code is searched for impure names. */
export function withoutCommentsAndStrings(text: string) {
  return text.replace(/\/\*[\s\S]*?\*\/|\/\/[^\n]*|'(?:[^'\\\n]|\\.)*'|"(?:[^"\\\n]|\\.)*"/g, (part) =>
    part.replace(/[^\n]/g, ' '),
  );
}

/** These uses of dates depend on no clock. */
const pureDates = /new Date\((?!\))|Date\.(?:prototype|parse)/g;
const impure =
  /\b(?:Date\b(?=\s*[.(])|new Date\b|Temporal\.Now|Math\.random|performance\.|process\.|setTimeout\b|setInterval\b|setImmediate\b|queueMicrotask\b|require\s*\(|Buffer\.)/;
const importPattern =
  /(?:^|\n)\s*(?:import|export)\s[^;'"]*?from\s*['"]([^'"]+)['"]|(?:^|\n)\s*import\s*['"]([^'"]+)['"]|import\(\s*['"]([^'"]+)['"]/g;

export function violations(packageName: string, fileName: string, text: string, table = layers) {
  const layer = table[packageName] ?? assert.fail(packageName);
  const found = [];
  const isOfTests = isTestCode(fileName);
  const edge = isEdge(layer, fileName);
  for (const match of text.matchAll(importPattern)) {
    const specifier = match[1] ?? match[2] ?? match[3] ?? '';
    // The compiler removes an import of types, so it loads no code.
    const mustBePure = edge ? [] : valuesOf(match[0]);
    if (specifier.startsWith('.')) {
      const imported = posix.join(posix.dirname(fileName), specifier);
      if (!isSource(specifier)) found.push(`relative import without .ts or .tsx: ${specifier}`);
      if (imported.startsWith('../')) found.push(`${specifier} is outside the package`);
      if (mustBePure.length > 0 && isEdge(layer, imported)) found.push(`pure code imports the edge file ${specifier}`);
      continue;
    }
    if (specifier.startsWith('node:')) {
      const onlyParses = specifier === 'node:net' && mustBePure.every((name) => addressParsers.includes(name));
      if (!edge && !onlyParses) found.push(`${specifier} outside the edge folders`);
      continue;
    }
    const target = nameOfPackage(specifier);
    if (target === undefined || target === packageName) continue;
    const isFree = isTest(fileName) || (isOfTests && ['harness', 'testing'].includes(target));
    if (!layer.imports.includes(target) && !isFree) found.push(`${specifier} is not allowed by layers.json`);
    const isForTests = isOfTests && specifier.endsWith('/testing');
    if (
      !isForTests &&
      /^(?:@quorate\/[a-z-]+|quorate)\/(?!(?:node|core|simulation|parts|config|version|network)$)/.test(specifier)
    )
      found.push(`${specifier} imports an internal file`);
    for (const name of edgeValues(target, specifier, mustBePure))
      found.push(`pure code imports ${name} from an edge file of ${specifier}`);
  }
  if (!edge) {
    const match = impure.exec(withoutCommentsAndStrings(text).replace(pureDates, ''));
    if (match) found.push(`impure: ${match[0]}`);
  }
  return found;
}

test('every import follows layers.json, and core code is pure', () => {
  const found = [];
  for (const packageName of Object.keys(layers)) {
    const folder = folderOf(packageName);
    const base = join(root, folder);
    for (const path of sources(join(base, 'src'))) {
      const fileName = relative(base, path).replaceAll(sep, '/');
      for (const violation of violations(packageName, fileName, readFileSync(path, 'utf8'))) {
        found.push(`${folder}/${fileName}: ${violation}`);
      }
    }
  }
  assert.deepEqual(found, []);
});

const nativeTimer = /\b(?:setTimeout|setInterval|AbortSignal\s*\.timeout|scheduler\s*\.wait)\b/;
/** A native timer overflows after 24.8 days, so only these files may use one. */
const withNativeTimers = [
  // These are the clocks.
  'packages/base/src/node/node-clock.ts',
  'packages/dashboard/src/gateway/page-clock.ts',
  // This package is below the clock, and its delays are constants.
  'packages/file-lock/src/flock-marker.ts',
  'packages/file-lock/src/socket-lock.ts',
  // Each byte restarts the idle timeout of a socket. No user sets these two timeouts.
  'packages/rafthttp/src/node/request-pool.ts',
  'packages/transport/src/node/sniff.ts',
  // The launchers load these files before each start, so they import no package.
  'packages/cli/src/npm-shell.ts',
  'packages/cli/src/signal-policy.ts',
];

test('all timers of the product go through a clock', () => {
  const names = Object.keys(layers).filter((name) => name !== 'harness' && layers[name]?.folder === undefined);
  const found = [...textsOf(names.map(folderOf))]
    .filter(([path]) => !isTestCode(path.slice(path.indexOf('/src/'))))
    .filter(([, text]) => nativeTimer.test(withoutCommentsAndStrings(text)));
  assert.deepEqual(found.map(([path]) => path).sort(), withNativeTimers.toSorted());
});

/**
 * Returns circles of imports, including imports of types and dynamic imports. Each group of files that depend on each
 * other has at least one.
 * @param texts the sources by their paths
 * @param partOf returns the name of the part that a file belongs to
 */
function importCircles(texts: Map<string, string>, partOf = (path: string) => path) {
  const imports: Map<string, string[]> = new Map();
  for (const [path, text] of texts) {
    const specifiers = [...text.matchAll(importPattern)].map((match) => match[1] ?? match[2] ?? match[3] ?? '');
    const parts = specifiers
      .filter((one) => one.startsWith('.'))
      .map((one) => partOf(posix.join(posix.dirname(path), one)));
    const part = partOf(path);
    imports.set(part, [...(imports.get(part) ?? []), ...parts.filter((other) => other !== part)]);
  }
  const circles = new Set();
  const finished = new Set();
  const visit = (part: string, importers: string[]) => {
    if (finished.has(part)) return;
    const chain = [...importers, part];
    if (importers.includes(part)) {
      circles.add(chain.slice(importers.indexOf(part)).join(' -> '));
      return;
    }
    for (const other of imports.get(part) ?? []) visit(other, chain);
    finished.add(part);
  };
  for (const part of imports.keys()) visit(part, []);
  return [...circles];
}

/** Returns the sources in the `src` of these folders, by their paths. */
function textsOf(folders: string[]) {
  const paths = folders.flatMap((folder) => [...sources(join(root, folder, 'src'))]);
  return new Map(paths.map((path) => [relative(root, path).replaceAll(sep, '/'), readFileSync(path, 'utf8')]));
}

test('no files import each other in a circle', () => {
  assert.deepEqual(importCircles(textsOf([...Object.keys(layers).map(folderOf), 'bench', 'conformance', 'fuzz'])), []);
});

/**
 * Returns the circles among the entries of each folder, at every depth. An entry is a file or a whole subfolder, so a
 * circle may also lead through a file beside the subfolders.
 * @param texts the sources by their paths
 */
function folderCircles(texts: Map<string, string>) {
  const folders = new Set<string>();
  for (const path of texts.keys()) {
    for (let folder = posix.dirname(path); folder !== '.'; folder = posix.dirname(folder)) folders.add(`${folder}/`);
  }
  return [...folders].flatMap((folder) => {
    const inside = new Map([...texts].filter(([path]) => path.startsWith(folder)));
    const entryOf = (path: string) =>
      path.startsWith(folder) ? folder + path.slice(folder.length).split('/')[0] : path;
    return importCircles(inside, entryOf);
  });
}

test('the folders of a package do not import each other in a circle', () => {
  const circles = Object.keys(layers)
    .map((name) => [...textsOf([folderOf(name)])].filter(([path]) => !isTestCode(path.slice(path.indexOf('/src/')))))
    .flatMap((texts) => folderCircles(new Map(texts)));
  assert.deepEqual(circles, []);
});

test('the check reports circles of nested folders, and circles through a file beside them', () => {
  const texts = new Map([
    ['src/app/main.ts', "import './panels/page.ts';"],
    ['src/app/panels/page.ts', "import '../state/player.ts';\nimport '../context.ts';"],
  ]);
  const circlesWith = (path: string, text: string) => folderCircles(new Map([...texts, [path, text]]));
  assert.deepEqual(folderCircles(texts), []);
  assert.deepEqual(circlesWith('src/app/state/keys.ts', "import '../panels/logs.ts';"), [
    'src/app/panels -> src/app/state -> src/app/panels',
  ]);
  assert.deepEqual(circlesWith('src/app/context.ts', "import './panels/logs.ts';"), [
    'src/app/panels -> src/app/context.ts -> src/app/panels',
  ]);
});

test('the check reports a circle through types, exports and dynamic imports', () => {
  const texts = new Map([
    ['main.ts', "import './a.ts';\nimport './c.ts';"],
    ['a.ts', "import type { B } from './inner/b.ts';"],
    ['inner/b.ts', "export * from '../c.ts';"],
  ]);
  assert.deepEqual(importCircles(texts), []);
  texts.set('c.ts', "await import('./a.ts');");
  assert.deepEqual(importCircles(texts), ['a.ts -> inner/b.ts -> c.ts -> a.ts']);
});

test('a package declares only workspace dependencies that its layer allows', () => {
  for (const [packageName, layer] of Object.entries(layers)) {
    const manifest = JSON.parse(readFileSync(join(root, folderOf(packageName), 'package.json'), 'utf8'));
    const workspaceDependencies = Object.keys(manifest.dependencies ?? {}).flatMap((name) => nameOfPackage(name) ?? []);
    assert.deepEqual(
      workspaceDependencies.filter((name) => !layer.imports.includes(name)),
      [],
      packageName,
    );
  }
});

test('the check reports violations', () => {
  const table = { low: { imports: [], edges: ['src/node'] }, base: { imports: [], edges: [] } };
  const count = (fileName: string, text: string) => violations('low', fileName, text, table).length;
  assert.equal(count('src/a.ts', "import { x } from '@quorate/base';"), 1);
  assert.equal(count('src/a.ts', "import fs from 'node:fs';"), 1);
  assert.equal(count('src/node/a.ts', "import fs from 'node:fs';"), 0);
  assert.equal(count('src/a.ts', 'const t = Date.now();'), 1);
  assert.equal(count('src/a.ts', 'const t = new Date();'), 1);
  assert.equal(count('src/a.ts', 'const t = new Date(other.getTime());'), 0);
  assert.equal(count('src/a.ts', '// Date.now() would be wrong here'), 0);
  assert.equal(count('src/a.ts', "import { x } from '@quorate/base/src/bytes.ts';"), 2);
});

test('the check reports pure code that imports an edge file', () => {
  const table = { low: { imports: ['base', 'client', 'server'], edges: ['src/node'] } };
  const count = (fileName: string, text: string) => violations('low', fileName, text, table).length;
  for (const specifier of [
    '../node/b.ts',
    '../testing/b.ts',
    '@quorate/base/node',
    '@quorate/client',
    'quorate/parts',
  ]) {
    assert.equal(count('src/core/a.ts', `import { x } from '${specifier}';`), 1, specifier);
    assert.equal(count('src/core/a.ts', `export * from '${specifier}';`), 1, specifier);
    assert.equal(count('src/core/a.ts', `await import('${specifier}');`), 1, specifier);
    assert.equal(count('src/core/a.ts', `import type { X } from '${specifier}';`), 0, specifier);
    assert.equal(count('src/node/a.ts', `import { x } from '${specifier}';`), 0, specifier);
  }
  assert.equal(count('src/a.ts', "import { x } from './nodes/b.ts';"), 0);
  assert.equal(count('src/a.ts', "import { Client, EtcdError, type Pem } from '@quorate/client';"), 0);
  assert.equal(count('src/a.ts', "import { connect as Client } from '@quorate/client';"), 1);
  assert.equal(count('src/a.ts', "import { Member, loadDashboard } from 'quorate/parts';"), 1);
  assert.equal(count('src/a.ts', "import { isIP } from 'node:net';"), 0);
  assert.equal(count('src/a.ts', "import { connect, isIP } from 'node:net';"), 1);
  assert.equal(count('src/a.ts', "import { x } from '../../base/src/index.ts';"), 1);
});

test('the check reads .tsx files', () => {
  assert.ok([...sources(join(root, folderOf('dashboard'), 'src'))].some((path) => path.endsWith('.tsx')));
});
