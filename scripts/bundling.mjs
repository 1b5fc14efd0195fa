// Bundles sources of the workspace with esbuild, for the command, its workers, the pages, the packages and the single
// file.
import { createHash } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, realpathSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { isBuiltin, SourceMap } from 'node:module';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { build } from 'esbuild';
import { root } from './checkout.mjs';
import { sourceOf } from './portable.mjs';

/** esbuild omits the unused parts of a package only if it reads its ES modules. */
const mainFields = ['module', 'main'];

/**
 * Returns the declaration file or the module that a package of the workspace exports under this specifier, for example
 * `@quorate/base/node`, or undefined for other packages.
 * @param {string} specifier
 * @param {'types' | 'default'} condition
 */
export function workspaceExport(specifier, condition) {
  const [, name = '', subpath = ''] = /^(@quorate\/[^/]+|quorate)((?:\/.*)?)$/.exec(specifier) ?? [];
  if (name === '') return undefined;
  const packageDir = realpathSync(join(root, 'node_modules', name));
  const { exports } = JSON.parse(readFileSync(join(packageDir, 'package.json'), 'utf8'));
  return join(packageDir, exports[`.${subpath}`][condition]);
}

/**
 * Reads the packages of the workspace from their sources, except those that the bundle shall import.
 * @param {readonly string[]} imported
 * @returns {import('esbuild').Plugin}
 */
const workspaceSources = (imported) => ({
  name: 'workspace-sources',
  setup({ onResolve }) {
    onResolve({ filter: /^(@quorate\/[^/]+|quorate)(\/|$)/ }, ({ path }) => {
      if (imported.includes(path)) return { path, external: true };
      const built = workspaceExport(path, 'default') ?? '';
      return { path: sourceOf(root, built), sideEffects: false };
    });
  },
});

/**
 * Gives the store for S3 only the SDK's table of partitions, and its rules for retries and for configured endpoints.
 * The modules that export them have side effects, which would add 190 KB to a bundle.
 * @type {import('esbuild').Plugin}
 */
const awsRules = {
  name: 'aws-rules',
  setup({ onResolve, onLoad }) {
    const path = join(root, 'node_modules/@aws-sdk/core/dist-es/submodules/client/util-endpoints/lib/aws/partition.js');
    onResolve({ filter: /^@aws-sdk\/core\/client$/ }, ({ importer }) =>
      importer.endsWith('aws-hosts.ts') ? { path } : undefined,
    );
    const modules = join(root, 'node_modules/@smithy/core/dist-es/submodules');
    const retryRules = join(modules, 'retry/service-error-classification/service-error-classification.js');
    onResolve({ filter: /^@smithy\/core\/retry$/ }, ({ importer }) =>
      importer.endsWith('response-error.ts') ? { path: retryRules } : undefined,
    );
    onLoad({ filter: /[\\/]sdk[\\/]endpoint-rules\.ts$/ }, () => ({
      contents: "export * from './getEndpointUrlConfig.js'; export * from './getIgnoreConfiguredEndpointUrls.js';",
      resolveDir: join(modules, 'endpoints/middleware-endpoint/adaptors'),
    }));
  },
};

/**
 * Runs esbuild. Every bundle comes from this function, and reads the packages of the workspace from their sources. So
 * no bundle depends on what an earlier build has left in `dist`.
 * @param {import('esbuild').BuildOptions} options
 * @param {readonly string[]} imported packages of the workspace that are not bundled
 */
export function bundle({ plugins = [], ...options }, imported = []) {
  return build({
    ...options,
    absWorkingDir: root,
    bundle: true,
    write: false,
    metafile: true,
    plugins: [...plugins, awsRules, workspaceSources(imported)],
    logLevel: 'warning',
  });
}

/** @type {import('esbuild').BuildOptions} */
const forNode = { platform: 'node', mainFields, target: 'node26' };

/**
 * Turns `require` of the modules of Node.js, which packages in CommonJS call, into imports. `createRequire` would fail
 * when a program bundles the result again.
 * @type {import('esbuild').Plugin}
 */
const importedBuiltins = {
  name: 'imported-builtins',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^(node:)?[a-z0-9_/]+$/ }, ({ path, kind }) => {
      if (!isBuiltin(path)) return undefined;
      const name = path.replace(/^(node:)?/, 'node:');
      return kind === 'require-call'
        ? { path: name, namespace: 'builtin' }
        : { path: name, external: true, sideEffects: false };
    });
    onLoad({ filter: /./, namespace: 'builtin' }, ({ path }) => ({
      contents: `import builtin from '${path}';\nmodule.exports = builtin;`,
    }));
  },
};

/**
 * Replaces each `worker-script.ts` with the code of the thread that it names. The code is valid as a script and as a
 * module, because `--input-type` decides that.
 * @param {string[]} inputs receives the files in the threads, for the list of licences
 * @returns {import('esbuild').Plugin}
 */
const embeddedWorkers = (inputs = []) => ({
  name: 'embedded-workers',
  setup({ onLoad }) {
    onLoad({ filter: /[\\/]worker-script\.ts$/ }, async ({ path }) => {
      const [name] = /[\w-]+-worker(?=\.js')/.exec(readFileSync(path, 'utf8')) ?? [];
      const entryPoints = [join(dirname(path), `${name}.ts`)];
      const { outputFiles, metafile } = await bundle({ ...forNode, entryPoints, minify: true });
      inputs.push(...Object.keys(metafile.inputs));
      const script = `import('node:module').then(({ createRequire }) => { const require = createRequire(process.execPath); ${outputFiles[0]?.text} })`;
      return { contents: `export const workerScript = () => ${JSON.stringify(script)};` };
    });
  },
});

/** The package `ws` would look for native modules. */
const withoutNativeModules = { 'process.env.WS_NO_BUFFER_UTIL': 'true', 'process.env.WS_NO_UTF_8_VALIDATE': 'true' };
const commonJsDefines = { ...withoutNativeModules, 'import.meta.url': 'fileUrl' };
export const fileUrlBanner = "const fileUrl = require('node:url').pathToFileURL(__filename).href;\n";

/**
 * Converts a source map to the table that packages/telemetry/src/node/source-positions.ts reads: a line with the names
 * of the sources in JSON, then two numbers of 16 bits for each line of the bundled file. The function also returns
 * the code without its indentation, which makes the packages smaller.
 * @param {string} sourceMap
 * @param {string} bundled
 * @param {string} folder
 */
function withPositionTable(sourceMap, bundled, folder) {
  const payload = JSON.parse(sourceMap);
  const map = new SourceMap(payload);
  const lines = bundled.split('\n');
  const numbers = Buffer.alloc(lines.length * 4);
  for (const [index, line] of lines.entries()) {
    const column = line.search(/\S|$/);
    const entry = map.findEntry(index, column);
    if (!('originalLine' in entry) || entry.originalSource === undefined || entry.generatedLine !== index) continue;
    numbers.writeUInt16LE(payload.sources.indexOf(entry.originalSource), index * 4);
    numbers.writeUInt16LE(entry.originalLine + 1, index * 4 + 2);
    // A token begins here, so the spaces before it are no part of a template literal.
    if (entry.generatedColumn === column) lines[index] = line.slice(column);
  }
  /** @type {string[]} */
  const sources = payload.sources.map((source) => relative(root, resolve(folder, source)).replaceAll('\\', '/'));
  return { code: lines.join('\n'), table: Buffer.concat([Buffer.from(`${JSON.stringify(sources)}\n`), numbers]) };
}

/**
 * @typedef {object} Bundle
 * @property {Map<string, Buffer>} files the contents by path; each module has a file `.positions` beside it
 * @property {string[]} inputs the bundled files, relative to the root
 */

/**
 * Bundles modules for Node.js. Modules that several entry points share, and those that are imported dynamically, become
 * files of their own.
 * @param {string} folder the folder for the files
 * @param {Record<string, string>} entryPoints the sources by the names of their bundled files, without `.js`
 * @param {readonly string[]} imported packages of the workspace that are not bundled
 * @param {import('esbuild').Plugin[]} plugins
 * @returns {Promise<Bundle>}
 */
export function bundleModules(folder, entryPoints, imported = [], plugins = []) {
  return bundleWithPositions(
    folder,
    {
      entryPoints,
      outdir: folder,
      chunkNames: '[name]-[hash]',
      splitting: true,
      format: 'esm',
      define: withoutNativeModules,
      plugins: [...plugins, importedBuiltins],
    },
    imported,
  );
}

/**
 * @param {string} folder
 * @param {import('esbuild').BuildOptions} options
 * @param {readonly string[]} imported
 * @returns {Promise<Bundle>}
 */
async function bundleWithPositions(folder, { plugins = [], ...options }, imported = []) {
  /** @type {string[]} */
  const workerInputs = [];
  const { outputFiles, metafile } = await bundle(
    {
      ...forNode,
      ...options,
      sourcemap: 'external',
      sourcesContent: false,
      plugins: [...plugins, embeddedWorkers(workerInputs)],
    },
    imported,
  );
  /** @type {Map<string, Buffer>} */
  const files = new Map();
  // The table of positions makes esbuild's comments with the names of the sources needless. Their lines stay.
  // esbuild also keeps the comments on the members of classes, which the declarations have too.
  const withoutComments = (/** @type {string} */ code) =>
    code
      .replace(/^\/\/ (.+)$/gm, (line, name) => (Object.hasOwn(metafile.inputs, name) ? '' : line))
      .replace(/^ +\/\*\*(?: [^*\n]+|(?:\n +\*(?!\/).*)+\n *) \*\/$/gm, (comment) =>
        /@(license|preserve|__)/.test(comment) ? comment : comment.replace(/.+/g, ''),
      );
  const texts = new Map(outputFiles.map(({ path, text }) => [path, text]));
  for (const [path, text] of texts) {
    if (path.endsWith('.map')) continue;
    const { code, table } = withPositionTable(texts.get(`${path}.map`) ?? '', text, folder);
    files.set(path, Buffer.from(withoutComments(code))).set(`${path}.positions`, table);
  }
  return { files, inputs: [...Object.keys(metafile.inputs), ...workerInputs] };
}

/**
 * Bundles one CommonJS file, which contains all it needs.
 * @param {string} contents a module that imports sources by their paths from the root
 * @param {import('esbuild').Plugin[]} plugins
 * @param {readonly string[]} imported packages of the workspace that are not bundled
 * @returns {Promise<Buffer>}
 */
export async function bundleCommonJs(contents, plugins = [], imported = []) {
  const { outputFiles } = await bundle(
    {
      ...forNode,
      stdin: { contents, resolveDir: root },
      format: 'cjs',
      minifyWhitespace: true,
      minifySyntax: true,
      define: commonJsDefines,
      plugins: [...plugins, embeddedWorkers()],
    },
    imported,
  );
  const code = outputFiles[0]?.text ?? '';
  // A library that needs nothing of Node.js also runs in browsers.
  return Buffer.from(code.includes('fileUrl') ? fileUrlBanner + code : code);
}

/**
 * Escapes the characters that esbuild leaves in regular expressions. A single one doubles the time in which Node.js
 * reads the file.
 * @param {string} code
 */
export function toAscii(code) {
  return Buffer.from(
    code.replace(/[\u0080-\uffff]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`),
  );
}

/** @param {Buffer} code */
export const digestOf = (code) => createHash('sha256').update(code).digest('hex').slice(0, 16);

/**
 * Bundles entry points that include the command. A member gets one CommonJS file, which it loads with the compiled code
 * of an earlier start. That shortens a restart, in which clients cannot renew their leases.
 * @param {string} folder
 * @param {Record<string, string>} entryPoints
 * @param {import('esbuild').Plugin[]} plugins
 * @returns {Promise<Bundle>}
 */
export async function bundleWithCommand(folder, entryPoints, plugins = []) {
  const path = join(folder, 'serve.cjs');
  const member = await bundleWithPositions(folder, {
    entryPoints: ['packages/cli/src/serve.ts'],
    outfile: path,
    format: 'cjs',
    define: commonJsDefines,
    banner: { js: fileUrlBanner },
    plugins,
  });
  const code = toAscii(String(member.files.get(path)));
  const contents = `import { fileURLToPath } from 'node:url';
import { openCacheFolder } from './compile-cache.ts';
import { loadCompiled } from './load-compiled.ts';
const path = fileURLToPath(new URL('./serve.cjs', import.meta.url));
export const loadServe = () => loadCompiled({ path, tag: 'serve-${digestOf(code)}', cacheFolder: openCacheFolder() });`;
  /** @type {import('esbuild').Plugin} */
  const loader = {
    name: 'load-serve',
    setup: ({ onLoad }) => onLoad({ filter: /load-serve\.ts$/ }, () => ({ contents })),
  };
  const { files, inputs } = await bundleModules(folder, entryPoints, [], [...plugins, loader]);
  return { files: new Map([...member.files, [path, code], ...files]), inputs: [...member.inputs, ...inputs] };
}

/**
 * Splits a program into minified modules for join-chunks.mjs. They need {@link fileUrlBanner}.
 * @param {string} entryPoint
 * @param {import('esbuild').Plugin[]} plugins
 */
export async function bundleChunks(entryPoint, plugins) {
  const { outputFiles } = await bundle({
    ...forNode,
    entryPoints: [entryPoint],
    outdir: 'chunks',
    splitting: true,
    format: 'esm',
    minify: true,
    define: commonJsDefines,
    plugins: [...plugins, embeddedWorkers()],
  });
  return outputFiles;
}

/**
 * Replaces a file at once, because a running member may load it at any time. An unchanged file stays.
 * @param {string} path
 * @param {Buffer} contents
 */
export function replaceFile(path, contents) {
  try {
    if (readFileSync(path).equals(contents)) return;
  } catch {
    // The file does not exist yet.
  }
  mkdirSync(dirname(path), { recursive: true });
  const temporary = `${path}.${process.pid}.tmp`;
  writeFileSync(temporary, contents);
  renameSync(temporary, path);
}

/**
 * Writes the files of a bundle and removes all others from its folder.
 * @param {string} folder
 * @param {Map<string, Buffer>} files
 * @param {Record<string, string>} entryPoints
 */
export function writeBundle(folder, files, entryPoints) {
  mkdirSync(folder, { recursive: true });
  // The names of the other files depend on their content. The entry points are written last, because they name the
  // others.
  const isEntryPoint = (/** @type {string} */ path) => relative(folder, path).replace(/\.js$/, '') in entryPoints;
  const ordered = [...files].sort(([a], [b]) => Number(isEntryPoint(a)) - Number(isEntryPoint(b)));
  for (const [path, contents] of ordered) replaceFile(path, contents);
  for (const name of readdirSync(folder, { recursive: true, encoding: 'utf8' })) {
    const path = join(folder, name);
    const isUsed = [...files.keys()].some((file) => file === path || file.startsWith(`${path}${sep}`));
    if (!isUsed) rmSync(path, { recursive: true, force: true });
  }
}
