// Collects the type declarations of a published package, with those of the packages of the workspace that they refer
// to.
import { readFileSync } from 'node:fs';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { workspaceExport } from '../bundling.ts';
import { root, runTsc } from '../checkout.ts';

/** tsconfig.declarations.json writes into this folder, which has the same layout as `packages`. */
export const declarationsFolder = join(root, '.build', 'types');

export const compileDeclarations = (): void => runTsc('tsconfig.declarations.json');

/** Returns the built declaration file of a source, whose path is absolute or relative to the root. */
export const declarationsOf = (source: string): string =>
  join(declarationsFolder, relative(join(root, 'packages'), resolve(root, source))).replace(/\.ts$/, '.d.ts');

function exportedDeclarations(specifier: string): string | undefined {
  const source = workspaceExport(specifier);
  return source && declarationsOf(source);
}

/** Types that only `@types/node` or the library `DOM` of TypeScript declares, outside comments. */
const globalTypes = /^(?!\s*(\/?\*|\/\/)).*[ <(|](AbortSignal|Buffer|URL)\b/;

/**
 * Returns the path of a built declaration file in the published package: `base/src/node/index.d.ts` becomes
 * `types/base/node/index.d.ts`.
 */
export function publishedPath(source: string) {
  const [name = '', , ...rest] = relative(declarationsFolder, source).split(sep);
  return ['types', name, ...rest].join('/');
}

/**
 * Returns the declarations of these files and of all that they import, by their paths in the published package.
 * @param entries built declaration files
 * @param imported packages of the workspace that are published on their own
 */
export function collectDeclarations(entries: readonly string[], imported: readonly string[] = []): Map<string, string> {
  const collected: Map<string, string> = new Map();
  const waiting = [...entries];
  for (let source = waiting.pop(); source !== undefined; source = waiting.pop()) {
    const path = publishedPath(source);
    if (collected.has(path)) continue;
    collected.set(
      path,
      rewriteImports(source, path, imported, (found) => waiting.push(found)),
    );
  }
  return collected;
}

/**
 * Imports names from the files that declare them. The index of their package would bring all its declarations along.
 */
function importDirectly(line: string, source: string, imported: readonly string[]) {
  const [, keyword, names = '', specifier = ''] =
    /^((?:import|export)(?: type)?) \{ (.+) \} from '(@quorate\/.+)';$/.exec(line) ?? [];
  const index = imported.includes(specifier) ? undefined : exportedDeclarations(specifier);
  if (index === undefined) return [line];
  return names.split(', ').map((name) => {
    const { path = index, isNamespace = false } = originOf(index, name.replace(/^type | as \w+$|,$/g, '')) ?? {};
    const from = `./${relative(dirname(source), path)
      .replaceAll(sep, '/')
      .replace(/\.d\.ts$/, '.ts')}`;
    return `${keyword} ${isNamespace ? `* as ${name.split(' ').at(-1)}` : `{ ${name} }`} from '${from}';`;
  });
}

/** Follows the exports of a declaration file to the file that declares a name. */
function originOf(file: string, name: string): { path: string; isNamespace: boolean } | undefined {
  const text = readFileSync(file, 'utf8');
  if (new RegExp(`^export (?:declare |abstract )*\\w+ ${name}\\b`, 'm').test(text))
    return { path: file, isNamespace: false };
  for (const [, list = '', target = ''] of text.matchAll(/^export (?:type )?(.+) from '(\..+)\.ts';$/gm)) {
    const path = join(dirname(file), `${target}.d.ts`);
    if (list === `* as ${name}`) return { path, isNamespace: true };
    const isListed = list.split(/[{},] ?/).some((item) => item.trim().replace('type ', '') === name);
    const origin = list === '*' || isListed ? originOf(path, name) : undefined;
    if (origin !== undefined) return origin;
  }
  return undefined;
}

function rewriteImports(source: string, path: string, imported: readonly string[], onImport: (source: string) => void) {
  const text = readFileSync(source, 'utf8');
  const direct = text.split('\n').flatMap((line) => importDirectly(line, source, imported));
  const lines = direct.flatMap((line) => {
    let isForeign = false;
    const rewritten = line.replace(/(\bfrom |\bimport\()(['"])([^'"]+)\2/g, (match, before, quote, specifier) => {
      if (imported.includes(specifier)) return match;
      const target = specifier.startsWith('.')
        ? join(dirname(source), specifier.replace(/\.[jt]s$/, '.d.ts'))
        : exportedDeclarations(specifier);
      if (target === undefined) {
        isForeign = true;
        return match;
      }
      onImport(target);
      const published = relative(dirname(path), publishedPath(target))
        .replaceAll(sep, '/')
        .replace(/\.d\.ts$/, '.js');
      return `${before}${quote}${published.startsWith('.') ? published : `./${published}`}${quote}`;
    });
    // A program without `@types/node` compiles too. These types are `any` there.
    return isForeign || globalTypes.test(line) ? ['// @ts-ignore', rewritten] : [rewritten];
  });
  // Spaces would be a tenth of the size.
  return lines.join('\n').replace(/^(?: {4})+/gm, (indent) => '\t'.repeat(indent.length / 4));
}

/**
 * Declares for CommonJS what a module exports. With `module: node16` TypeScript reports such an import, but follows it.
 * @param entry the built declaration file of the module
 * @param up the relative path from the declarations to the folder `dist`
 */
export function commonJsDeclarations(entry: string, up: string = './') {
  return `// @ts-ignore\nexport * from '${up}${publishedPath(entry).replace(/\.d\.ts$/, '.js')}';\n`;
}

/**
 * Returns the fields of a manifest in which TypeScript 5 finds the types with `module: commonjs`, which ignores
 * `exports`.
 */
export function typeFields(exports: Record<string, string | { require: { types: string } }>) {
  const { '.': main, ...subpaths } = Object.fromEntries(
    Object.entries(exports).flatMap(([subpath, target]) =>
      typeof target === 'string' ? [] : [[subpath.replace('./', ''), [target.require.types]]],
    ),
  );
  return { types: main?.[0], typesVersions: { '*': subpaths } };
}
