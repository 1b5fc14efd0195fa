// Bundles the command `quorate` from its sources into packages/cli/dist/bundle. Node.js loads these few files in a
// third of the time that the several hundred modules of the packages take. Parts that few members need, such as
// tracing, stay in files of their own.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { bundleCtl, bundleModules, writeBundle } from './bundling.mjs';
import { root } from './checkout.mjs';
import { bundlePage, pages } from './web-pages.mjs';

export async function bundleCommand() {
  const dist = join(root, 'packages', 'cli', 'dist');
  const folder = join(dist, 'bundle');
  const entryPoints = { main: 'packages/cli/src/main.ts' };
  const { files } = await bundleModules(folder, entryPoints);
  // Newer versions of Node.js keep the compiled code of the earlier bundle there.
  rmSync(join(dist, 'code-cache'), { recursive: true, force: true });
  for (const page of pages)
    for (const [name, contents] of await bundlePage(page)) files.set(join(folder, page, name), contents);
  for (const [name, contents] of Object.entries(await bundleCtl())) files.set(join(folder, name), contents);
  writeBundle(folder, files, entryPoints);
}
