// Prepares a package of the workspace for publication on its own. What it uses of the workspace is bundled, so it
// depends on nothing that is not published.
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { bundleCommonJs, bundleModules } from '../bundling.ts';
import { root } from '../checkout.ts';
import {
  collectDeclarations,
  commonJsDeclarations,
  declarationsOf,
  publishedPath,
  typeFields,
} from './declarations.ts';
import { bundledLicenses } from './licenses.ts';
import { internalModules } from './modules.ts';
import { relinkPages } from './relink.ts';
import { textCodecs } from './text-codecs.ts';

/**
 * Programs use these packages directly too, so the others import them. Two copies would not know each other's errors.
 */
const sharedPackages = ['quorate', '@quorate/client'];

/**
 * Writes the package into `folder`. It has the exports, the README and the other published files of its source.
 * Call `compileDeclarations` first.
 * @param name the folder in `packages`
 */
export async function stageLibrary(name: string, folder: string) {
  const source = join(root, 'packages', name);
  const manifest = JSON.parse(readFileSync(join(source, 'package.json'), 'utf8'));
  for (const internal of internalModules) delete manifest.exports[internal];
  /** The exported modules, such as `./node`, with their sources and their paths in `dist`. */
  const modules = Object.entries<string>(manifest.exports)
    .filter(([, target]) => target.endsWith('.ts'))
    .map(([subpath, target]) => ({
      subpath,
      entry: join(source, target),
      path: target.slice('./src/'.length, -'.ts'.length),
    }));
  const imported = sharedPackages.filter((shared) => shared in (manifest.dependencies ?? {}));
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(join(folder, 'dist'), { recursive: true });
  const sources = Object.fromEntries(modules.map(({ path, entry }) => [path, entry]));
  const { files, inputs } = await bundleModules(join(folder, 'dist'), sources, imported, [textCodecs]);
  const write = (path: string, contents: string | Buffer) => {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, contents);
  };
  for (const [path, contents] of files) if (path.endsWith('.js')) write(path, contents);
  const declarations = collectDeclarations(
    modules.map(({ entry }) => declarationsOf(entry)),
    imported,
  );
  for (const [path, text] of declarations) write(join(folder, 'dist', path), text);
  // Node.js loads modules from CommonJS too, but Jest does not.
  const all = modules
    .map(({ path }, i) => `export * as module${i} from './packages/${name}/src/${path}.ts';`)
    .join('\n');
  write(join(folder, 'dist', 'all.cjs'), await bundleCommonJs(all, [textCodecs], imported));
  for (const [i, { path, entry }] of modules.entries()) {
    const depth = path.split('/').length - 1;
    const up = depth === 0 ? './' : '../'.repeat(depth);
    write(join(folder, 'dist', `${path}.cjs`), `module.exports = require('${up}all.cjs').module${i};\n`);
    write(join(folder, 'dist', `${path}.d.cts`), commonJsDeclarations(declarationsOf(entry), up));
  }
  const isBundled = inputs.some((path) => path.includes('node_modules/'));
  if (isBundled) writeFileSync(join(folder, 'dist', 'third-party-licenses.txt'), bundledLicenses(inputs));
  const extras = ['docs', 'examples', 'proto'].filter((extra) => manifest.files.includes(extra));
  for (const extra of ['README.md', ...extras])
    if (existsSync(join(source, extra))) cpSync(join(source, extra), join(folder, extra), { recursive: true });
  if (extras.includes('examples')) renameImports(join(folder, 'examples'), name);
  cpSync(join(root, 'LICENSE'), join(folder, 'LICENSE'));
  relinkPages(root, source, folder);
  const { dependencies = {}, devDependencies: _, scripts: __, files: ___, ...published } = manifest;
  if (imported.length > 0) {
    published.dependencies = Object.fromEntries(imported.map((shared) => [shared, dependencies[shared]]));
  }
  const { repository } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  if (repository !== undefined) published.repository = { ...repository, directory: `packages/${name}` };
  published.exports = {
    ...manifest.exports,
    ...Object.fromEntries(
      modules.map(({ subpath, entry, path }) => {
        const module = { types: `./dist/${publishedPath(declarationsOf(entry))}`, default: `./dist/${path}.js` };
        return [
          subpath,
          {
            'module-sync': module,
            module,
            import: module,
            require: { types: `./dist/${path}.d.cts`, default: `./dist/${path}.cjs` },
          },
        ];
      }),
    ),
    './package.json': './package.json',
  };
  Object.assign(published, typeFields(published.exports));
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify(published, null, 2)}\n`);
}

/**
 * Lets the examples in a library's own package import that package instead of `quorate`.
 * @param examples the folder
 */
function renameImports(examples: string, name: string) {
  for (const path of readdirSync(examples).map((file) => join(examples, file)))
    writeFileSync(path, readFileSync(path, 'utf8').replaceAll(`'quorate/${name}`, `'@quorate/${name}`));
}
