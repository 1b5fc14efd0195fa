// Joins the chunks of a bundle into one CommonJS file, in which each chunk is a function. V8 then compiles only the
// chunks that a command needs, and the compiled code has nothing of the others. esbuild's own CommonJS file declares
// the functions of all modules at its start, and loading a file for each chunk takes longer than a request.
import { isBuiltin } from 'node:module';
import { basename } from 'node:path';
import type { Plugin } from 'esbuild';

const leadingImports = /^(?:import(?:\{[^}]*\}from)?"[^"]+";)*/;
const namedImport = /import\{([^}]*)\}from"([^"]+)";/g;
const dynamicImport = /\bimport\("([^"]+)"\)/g;
const exportList = /export\{([^}]*)\};\s*$/;

/**
 * The chunks must import nothing but each other, so bundle them with {@link lazyBuiltins}.
 * @param files the minified ES modules that esbuild has split a bundle into
 * @param entryName the name of the file whose exports the result has
 */
export function joinChunks(files: readonly { path: string; text: string }[], entryName: string) {
  const names = files.map(({ path }) => `./${basename(path)}`);
  const load = (specifier: string) => {
    if (!names.includes(specifier)) throw new Error(`${specifier} is not a chunk of the bundle`);
    return `$load(${names.indexOf(specifier)})`;
  };
  const chunks = files.map(({ text }) => `function(){${bodyOf(text, load)}}`);
  return `const $chunks=[\n${chunks.join(',\n')}\n],$exports=[],$load=(index)=>$exports[index]??=$chunks[index]();
module.exports=${load(`./${entryName}`)};\n`;
}

/**
 * Turns the imports of a chunk into variables, and its exports into a result. That is right because the chunks import
 * each other without cycles, and no module assigns to an export later. An import without names is dropped, because the
 * modules have no side effects.
 * @param load returns the expression for the exports of another chunk
 */
function bodyOf(chunk: string, load: (specifier: string) => string) {
  const [imports = ''] = leadingImports.exec(chunk) ?? [];
  const variables = [...imports.matchAll(namedImport)].map(
    ([, list = '', specifier = '']) => `var{${list.replaceAll(' as ', ':')}}=${load(specifier)};`,
  );
  const body = chunk
    .slice(imports.length)
    .replace(dynamicImport, (_, specifier) => `Promise.resolve().then(()=>${load(specifier)})`)
    .replace(exportList, (_, list) => `return{${list.replace(/([\w$]+) as ([\w$]+)/g, '$2:$1')}}`);
  return variables.join('') + body;
}

/**
 * esbuild reads an import from the module's object at each use, and keeps that object's prototype. So the prototype can
 * load the module. After that, the module itself is the prototype.
 */
const lazyBuiltin = `export function lazyBuiltin(name) {
  const get = (_, key) => {
    if (key === '__esModule') return undefined;
    const builtin = process.getBuiltinModule(name);
    Object.setPrototypeOf(holder, builtin);
    return builtin[key];
  };
  const holder = Object.create(new Proxy({}, { get }));
  return Object.create(holder);
}`;

/**
 * Loads each module of Node.js at the first use of one of its exports. `node:tls` alone costs a fifth of Node's start.
 */
export const lazyBuiltins: Plugin = {
  name: 'lazy-builtins',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^lazy-builtin$/ }, ({ path }) => ({ path, namespace: 'lazy-builtin' }));
    onResolve({ filter: /^(node:)?[a-z0-9_/]+$/ }, ({ path }) =>
      isBuiltin(path) ? { path: path.replace(/^node:/, ''), namespace: 'lazy', sideEffects: false } : undefined,
    );
    onLoad({ filter: /./, namespace: 'lazy-builtin' }, () => ({ contents: lazyBuiltin }));
    onLoad({ filter: /./, namespace: 'lazy' }, ({ path }) => ({
      contents: `import { lazyBuiltin } from 'lazy-builtin';\nmodule.exports = lazyBuiltin('node:${path}');`,
    }));
  },
};
