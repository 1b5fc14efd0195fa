// esbuild assigns a module to every entry point that can reach it through imports, even through unused exports of an
// index. So the client would load all that the member needs of their common packages, and `node:http` with it.
import { readFileSync } from 'node:fs';
import { dirname, join, sep } from 'node:path';
import type { Plugin } from 'esbuild';
import { workspaceExport } from '../bundling.ts';
import { root } from '../checkout.ts';

const workspaceImport = /^import \{([^}]*)\} from '(@?quorate\/[^']+)';/gm;
const reexport = /^export (?:\*|\* as (\w+)|\{([^}]*)\}) from '(\.[^']+)';/gm;
const declaration = /^export (?:async |abstract )?(?:const|class|function\*?) (\w+)/gm;

/** @param name the name of a package */
const folderOf = (name: string) => (name === 'quorate' ? 'server' : name.replace('@quorate/', ''));

/** Splits the text between the braces of an import or an export, and omits the types. */
const itemsOf = (list: string) =>
  list
    .split(',')
    .map((item) => item.trim())
    .filter((item) => item !== '' && !item.startsWith('type '));

/** Finds the modules behind the exports of an index. It omits the names that it does not understand. */
function originsOf(index: string): Map<string, { path: string; isNamespace: boolean }> {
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
 * @param name the folder in `packages`
 */
export const directImports = (name: string): Plugin => ({
  name: 'direct-imports',
  setup({ initialOptions, onLoad }) {
    if (!initialOptions.splitting) return;
    const { dependencies } = JSON.parse(readFileSync(join(root, 'packages', name, 'package.json'), 'utf8'));
    const folders = [name, ...Object.keys(dependencies).map(folderOf)];
    const sources = folders.map((folder) => join(root, 'packages', folder, 'src') + sep);
    const indexes: Map<string, ReturnType<typeof originsOf>> = new Map();
    const importOf = (item: string, specifier: string) => {
      const origins = indexes.get(specifier) ?? originsOf(workspaceExport(specifier) ?? '');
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
