import { readFileSync } from 'node:fs';
import type { Plugin } from 'esbuild';
import { bundlePage } from '../web-pages.ts';

/**
 * Puts the web pages into the code, because the executable and the bundle of a program have no files beside them. Each
 * call of `readPageFiles` becomes the import of a module with the files of that page.
 */
export const embeddedPages: Plugin = {
  name: 'embedded-pages',
  setup({ onLoad, onResolve }) {
    onLoad({ filter: /(dashboard-files|playground[\\/]main)\.ts$/ }, ({ path }) => ({
      contents: readFileSync(path, 'utf8').replace(
        /readPageFiles\('(\w+)'\)/,
        "import('$1-texts').then(({ read }) => read())",
      ),
      loader: 'ts',
    }));
    onResolve({ filter: /^\w+-texts$/ }, ({ path }) => ({ path, namespace: 'page' }));
    onLoad({ filter: /./, namespace: 'page' }, async ({ path }) => {
      const decoder = new TextDecoder('utf-8', { fatal: true });
      const texts = [...(await bundlePage(path.replace('-texts', '')))].map(([name, content]) => [
        name,
        decoder.decode(content),
      ]);
      return {
        contents: `export const read = () => new Map(${JSON.stringify(texts)}.map(([name, text]) => [name, Buffer.from(text)]));`,
      };
    });
  },
};
