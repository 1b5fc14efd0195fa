// Prepares a package of the workspace for publication on its own. What it uses of the workspace is bundled, so it
// depends on nothing that is not published.
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { bundleCommonJs, bundleModules } from '../bundling.mjs';
import { root } from '../checkout.mjs';
import { collectDeclarations, commonJsDeclarations, publishedPath, typeFields } from './declarations.mjs';
import { bundledLicenses } from './licenses.mjs';
import { internalModules } from './modules.mjs';
import { relinkPages } from './relink.mjs';
import { textCodecs } from './text-codecs.mjs';

/**
 * Programs use these packages directly too, so the others import them. Two copies would not know each other's errors.
 */
const sharedPackages = ['quorate', '@quorate/client'];

/**
 * Writes the package into `folder`. It has the exports, the README and the other published files of its source.
 * @param {string} name the folder in `packages`
 * @param {string} folder
 */
export async function stageLibrary(name, folder) {
  const source = join(root, 'packages', name);
  const manifest = JSON.parse(readFileSync(join(source, 'package.json'), 'utf8'));
  for (const internal of internalModules) delete manifest.exports[internal];
  /** The exported modules, such as `./node`, and their built files. */
  const modules = Object.entries(manifest.exports).filter(([, target]) => typeof target === 'object');
  const pathOf = (/** @type {{ default: string }} */ target) => target.default.replace(/^\.\/dist\/(.*)\.js$/, '$1');
  const declarationsOf = (/** @type {{ types: string }} */ target) => join(source, target.types);
  const imported = sharedPackages.filter((shared) => shared in (manifest.dependencies ?? {}));
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(join(folder, 'dist'), { recursive: true });
  const sources = Object.fromEntries(
    modules.map(([, target]) => [pathOf(target), `packages/${name}/src/${pathOf(target)}.ts`]),
  );
  const { files, inputs } = await bundleModules(join(folder, 'dist'), sources, imported, [textCodecs]);
  const write = (/** @type {string} */ path, /** @type {string | Buffer} */ contents) => {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, contents);
  };
  for (const [path, contents] of files) if (path.endsWith('.js')) write(path, contents);
  const declarations = collectDeclarations(
    modules.map(([, target]) => declarationsOf(target)),
    imported,
  );
  for (const [path, text] of declarations) write(join(folder, 'dist', path), text);
  // Node.js loads modules from CommonJS too, but Jest does not.
  const paths = modules.map(([, target]) => pathOf(target));
  const all = paths.map((path, i) => `export * as module${i} from './${sources[path]}';`).join('\n');
  write(join(folder, 'dist', 'all.cjs'), await bundleCommonJs(all, [textCodecs], imported));
  for (const [i, [, target]] of modules.entries()) {
    const [path, depth] = [pathOf(target), pathOf(target).split('/').length - 1];
    const up = depth === 0 ? './' : '../'.repeat(depth);
    write(join(folder, 'dist', `${path}.cjs`), `module.exports = require('${up}all.cjs').module${i};\n`);
    write(join(folder, 'dist', `${path}.d.cts`), commonJsDeclarations(declarationsOf(target), up));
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
      modules.map(([subpath, target]) => {
        const module = { types: `./dist/${publishedPath(declarationsOf(target))}`, default: target.default };
        const path = `./dist/${pathOf(target)}`;
        return [
          subpath,
          {
            'module-sync': module,
            module,
            import: module,
            require: { types: `${path}.d.cts`, default: `${path}.cjs` },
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
 * @param {string} examples the folder
 * @param {string} name
 */
function renameImports(examples, name) {
  for (const path of readdirSync(examples).map((file) => join(examples, file)))
    writeFileSync(path, readFileSync(path, 'utf8').replaceAll(`'quorate/${name}`, `'@quorate/${name}`));
}
