// Bundles the web pages: the dashboard, which a member serves at /dashboard/, and the playground.
import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { Plugin } from 'esbuild';
import { bundle } from './bundling.ts';
import { root } from './checkout.ts';
import { bundledLicenses } from './package/licenses.ts';

export const pages = ['dashboard', 'playground'];

/** The packages of the workspace import these in files that a page does not use. */
const unusedBuiltins: Plugin = {
  name: 'unused-builtins',
  setup({ onResolve }) {
    onResolve({ filter: /^node:/ }, ({ path }) => ({ path, external: true, sideEffects: false }));
  },
};

/**
 * Returns the files by the names under which the page loads them: `index.html`, `app.js`, `app.css`, the scripts that
 * are loaded on demand, the icon, and the licences of the bundled packages.
 */
export async function bundlePage(page: string): Promise<Map<string, Buffer>> {
  const folder = join(root, 'packages', page);
  // A browser loads no modules from `file:`, where the playground works too.
  const isModule = page === 'dashboard';
  const { outputFiles, metafile } = await bundle({
    entryPoints: { app: join(folder, 'src/app/main.tsx'), style: join(folder, 'src/app/app.css') },
    outdir: folder,
    splitting: isModule,
    minify: true,
    format: isModule ? 'esm' : 'iife',
    target: ['chrome145', 'firefox144', 'safari26.2'],
    jsx: 'automatic',
    jsxImportSource: 'preact',
    // The content security policy forbids WebAssembly, and Firefox logs each attempt as an error.
    define: { 'globalThis.WebAssembly': 'undefined' },
    legalComments: 'none',
    plugins: [unusedBuiltins],
  });
  const files: Map<string, Buffer> = new Map([
    ['icon.svg', readFileSync(join(root, 'packages/dashboard/static/icon.svg'))],
  ]);
  for (const name of readdirSync(join(folder, 'static'))) files.set(name, readFileSync(join(folder, 'static', name)));
  for (const { path, contents } of outputFiles) {
    files.set(basename(path) === 'style.css' ? 'app.css' : basename(path), Buffer.from(contents));
  }
  const inputs = Object.values(metafile.outputs).flatMap((output) => Object.keys(output.inputs));
  files.set('third-party-licenses.txt', Buffer.from(bundledLicenses(inputs)));
  return files;
}
