// Bundles the dashboard into the files that a member serves at /dashboard/.
import { readdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { bundledLicenses } from '../../../scripts/package/licenses.mjs';

const folder = dirname(dirname(fileURLToPath(import.meta.url)));
const root = dirname(dirname(folder));

/**
 * Returns the files by the names under which the page loads them: `index.html`, `app.js`, `app.css`, the scripts that are loaded on demand, the icon, and the
 * licences of the bundled packages.
 * @returns {Promise<Map<string, Buffer>>}
 */
export async function bundleDashboard() {
  const { outputFiles, metafile } = await build({
    absWorkingDir: root,
    entryPoints: { app: join(folder, 'src/app/main.tsx'), style: join(folder, 'src/app/app.css') },
    outdir: folder,
    bundle: true,
    splitting: true,
    minify: true,
    write: false,
    metafile: true,
    format: 'esm',
    target: ['chrome111', 'firefox113', 'safari16.4'],
    jsx: 'automatic',
    jsxImportSource: 'preact',
    legalComments: 'none',
    // `npm start` bundles the page without compiling the packages.
    alias: Object.fromEntries(
      ['api', 'base', 'transfer'].map((name) => [`@quorate/${name}`, `./packages/${name}/src/index.ts`]),
    ),
    logLevel: 'warning',
  });
  /** @type {Map<string, Buffer>} */
  const files = new Map();
  for (const name of readdirSync(join(folder, 'static'))) files.set(name, readFileSync(join(folder, 'static', name)));
  for (const { path, contents } of outputFiles) {
    files.set(basename(path) === 'style.css' ? 'app.css' : basename(path), Buffer.from(contents));
  }
  files.set('third-party-licenses.txt', Buffer.from(bundledLicenses(Object.keys(metafile.inputs))));
  return files;
}
