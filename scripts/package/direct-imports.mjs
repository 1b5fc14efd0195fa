// esbuild assigns a module to every entry point that can reach it through imports, even through unused exports of an
// index. So the client would load all that the member needs of their common packages, and `node:http` with it.
import { readFileSync } from 'node:fs';
import { dirname, join, sep } from 'node:path';
import { workspaceExport } from '../bundling.mjs';
import { root } from '../checkout.mjs';
import { sourceOf } from '../portable.mjs';

const workspaceImport = /^import \{([^}]*)\} from '(@?quorate\/[^']+)';/gm;
const reexport = /^export (?:\*|\* as (\w+)|\{([^}]*)\}) from '(\.[^']+)';/gm;
const declaration = /^export (?:async |abstract )?(?:const|class|function\*?) (\w+)/gm;

/** @param {string} name the name of a package */
const folderOf = (name) => (name === 'quorate' ? 'server' : name.replace('@quorate/', ''));

/** Splits the text between the braces of an import or an export, and omits the types. @param {string} list */
const itemsOf = (list) =>
  list
    .split(',')
    .map((item) => item.trim())
    .filter((item) => item !== '' && !item.startsWith('type '));

/**
 * Finds the modules behind the exports of an index. It omits the names that it does not understand.
 * @param {string} index
 * @returns {Map<string, { path: string, isNamespace: boolean }>}
 */
function originsOf(index) {
  const origins = new Map();
  for (const [, namespace, list, file = ''] of readFileSync(index, 'utf8').matchAll(reexport)) {
    const path = join(dirname(index), file);
    if (namespace !== undefined) origins.set(namespace, { path, isNamespace: true });
    else {
      const declared = () => [...readFileSync(path, 'utf8').matchAll(declaration)].map(([, name]) => name);
      for (const name of list === undefined ? declared() : itemsOf(list))
        origins.set(name, { path, isNamespace: false });
    }
  }
  return origins;
}

/**
 * Lets a package and its dependencies import each name from its module instead of from the index of a package.
 * @param {string} name the folder in `packages`
 * @returns {import('esbuild').Plugin}
 */
export const directImports = (name) => ({
  name: 'direct-imports',
  setup({ initialOptions, onLoad }) {
    if (!initialOptions.splitting) return;
    const { dependencies } = JSON.parse(readFileSync(join(root, 'packages', name, 'package.json'), 'utf8'));
    const folders = [name, ...Object.keys(dependencies).map(folderOf)];
    const sources = folders.map((folder) => join(root, 'packages', folder, 'src') + sep);
    /** @type {Map<string, ReturnType<typeof originsOf>>} */
    const indexes = new Map();
    const importOf = (/** @type {string} */ item, /** @type {string} */ specifier) => {
      const origins = indexes.get(specifier) ?? originsOf(sourceOf(root, workspaceExport(specifier, 'default') ?? ''));
      indexes.set(specifier, origins);
      const [exported = '', local = exported] = item.split(' as ');
      const { path = specifier, isNamespace = false } = origins.get(exported) ?? {};
      return `import ${isNamespace ? `* as ${local}` : `{ ${item} }`} from ${JSON.stringify(path)};`;
    };
    onLoad({ filter: /\.ts$/ }, ({ path }) => {
      if (path.endsWith('worker-script.ts') || !sources.some((folder) => path.startsWith(folder))) return undefined;
      const contents = readFileSync(path, 'utf8').replace(workspaceImport, (statement, list, specifier) => {
        const imports = itemsOf(list).map((item) => importOf(item, specifier));
        // The lines keep their numbers, for the table of positions.
        return imports.join('') + statement.replace(/[^\n]/g, '');
      });
      return { contents, loader: 'ts' };
    });
  },
});
