// Bundles sources of the workspace with esbuild, for the command, its workers, the pages, the packages and the single
// file.
import { createHash } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, realpathSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { isBuiltin, SourceMap } from 'node:module';
import { dirname, join, relative, resolve, sep } from 'node:path';
import type { BuildOptions, Plugin } from 'esbuild';
import { build } from 'esbuild';
import { root } from './checkout.ts';

/** esbuild omits the unused parts of a package only if it reads its ES modules. */
const mainFields = ['module', 'main'];

/**
 * Returns the source that a package of the workspace exports under this specifier, for example `@quorate/base/node`, or
 * undefined for other packages.
 */
export function workspaceExport(specifier: string): string | undefined {
  const [, name = '', subpath = ''] = /^(@quorate\/[^/]+|quorate)((?:\/.*)?)$/.exec(specifier) ?? [];
  if (name === '') return undefined;
  const packageDir = realpathSync(join(root, 'node_modules', name));
  const { exports } = JSON.parse(readFileSync(join(packageDir, 'package.json'), 'utf8'));
  return join(packageDir, exports[`.${subpath}`]);
}

/** Reads the packages of the workspace from their sources, except those that the bundle shall import. */
const workspaceSources = (imported: readonly string[]): Plugin => ({
  name: 'workspace-sources',
  setup({ onResolve }) {
    onResolve({ filter: /^(@quorate\/[^/]+|quorate)(\/|$)/ }, ({ path }) => {
      if (imported.includes(path)) return { path, external: true };
      return { path: workspaceExport(path) ?? path, sideEffects: false };
    });
  },
});

/**
 * Gives the store for S3 only the SDK's table of partitions, and its rules for retries and for configured endpoints.
 * The modules that export them have side effects, which would add 190 KB to a bundle.
 */
const awsRules: Plugin = {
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
 * Runs esbuild. Every bundle comes from this function.
 * @param imported packages of the workspace that are not bundled
 */
export function bundle({ plugins = [], ...options }: BuildOptions, imported: readonly string[] = []) {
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

// The parsers of many users' bundlers do not know `using` yet.
const forNode: BuildOptions = { platform: 'node', mainFields, target: 'node26', supported: { using: false } };

/**
 * Turns `require` of the modules of Node.js, which packages in CommonJS call, into imports. `createRequire` would fail
 * when a program bundles the result again.
 */
const importedBuiltins: Plugin = {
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
 * @param inputs receives the files in the threads, for the list of licences
 */
const embeddedWorkers = (inputs: string[] = []): Plugin => ({
  name: 'embedded-workers',
  setup({ onLoad }) {
    onLoad({ filter: /[\\/]worker-script\.ts$/ }, async ({ path }) => {
      const [name] = /[\w-]+-worker(?=\.ts')/.exec(readFileSync(path, 'utf8')) ?? [];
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
 */
function withPositionTable(sourceMap: string, bundled: string, folder: string) {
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
  const sources: string[] = payload.sources.map((source: string) =>
    relative(root, resolve(folder, source)).replaceAll('\\', '/'),
  );
  return { code: lines.join('\n'), table: Buffer.concat([Buffer.from(`${JSON.stringify(sources)}\n`), numbers]) };
}

export interface Bundle {
  /** the contents by path; each module has a file `.positions` beside it */
  files: Map<string, Buffer>;
  /** the bundled files, relative to the root */
  inputs: string[];
}

/**
 * Bundles modules for Node.js. Modules that several entry points share, and those that are imported dynamically, become
 * files of their own.
 * @param folder the folder for the files
 * @param entryPoints the sources by the names of their bundled files, without `.js`
 * @param imported packages of the workspace that are not bundled
 */
export function bundleModules(
  folder: string,
  entryPoints: Record<string, string>,
  imported: readonly string[] = [],
  plugins: Plugin[] = [],
): Promise<Bundle> {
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

async function bundleWithPositions(
  folder: string,
  { plugins = [], ...options }: BuildOptions,
  imported: readonly string[] = [],
): Promise<Bundle> {
  const workerInputs: string[] = [];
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
  const files: Map<string, Buffer> = new Map();
  // The table of positions makes esbuild's comments with the names of the sources needless. Their lines stay.
  // esbuild also keeps the comments on the members of classes, which the declarations have too.
  const withoutComments = (code: string) =>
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
 * @param contents a module that imports sources by their paths from the root
 * @param imported packages of the workspace that are not bundled
 */
export async function bundleCommonJs(
  contents: string,
  plugins: Plugin[] = [],
  imported: readonly string[] = [],
): Promise<Buffer> {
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
 */
export function toAscii(code: string) {
  return Buffer.from(
    code.replace(/[\u0080-\uffff]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`),
  );
}

export const digestOf = (code: Buffer) => createHash('sha256').update(code).digest('hex').slice(0, 16);

/**
 * Bundles entry points that include the command. A member gets one CommonJS file, which it loads with the compiled code
 * of an earlier start. That shortens a restart, in which clients cannot renew their leases.
 */
export async function bundleWithCommand(
  folder: string,
  entryPoints: Record<string, string>,
  plugins: Plugin[] = [],
): Promise<Bundle> {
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
  const loader: Plugin = {
    name: 'load-serve',
    setup: ({ onLoad }) => onLoad({ filter: /load-serve\.ts$/ }, () => ({ contents })),
  };
  const { files, inputs } = await bundleModules(folder, entryPoints, [], [...plugins, loader]);
  return { files: new Map([...member.files, [path, code], ...files]), inputs: [...member.inputs, ...inputs] };
}

/** Splits a program into minified modules for join-chunks.ts. They need {@link fileUrlBanner}. */
export async function bundleChunks(entryPoint: string, plugins: Plugin[]) {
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

/** Replaces a file at once, because a running member may load it at any time. An unchanged file stays. */
export function replaceFile(path: string, contents: Buffer) {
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

/** Writes the files of a bundle and removes all others from its folder. */
export function writeBundle(folder: string, files: Map<string, Buffer>, entryPoints: Record<string, string>) {
  mkdirSync(folder, { recursive: true });
  // The names of the other files depend on their content. The entry points are written last, because they name the
  // others.
  const isEntryPoint = (path: string) => relative(folder, path).replace(/\.js$/, '') in entryPoints;
  const ordered = [...files].sort(([a], [b]) => Number(isEntryPoint(a)) - Number(isEntryPoint(b)));
  for (const [path, contents] of ordered) replaceFile(path, contents);
  for (const name of readdirSync(folder, { recursive: true, encoding: 'utf8' })) {
    const path = join(folder, name);
    const isUsed = [...files.keys()].some((file) => file === path || file.startsWith(`${path}${sep}`));
    if (!isUsed) rmSync(path, { recursive: true, force: true });
  }
}
