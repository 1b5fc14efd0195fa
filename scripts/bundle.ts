// Bundles the command `quorate` from its sources into `.build/bundle`. Node.js loads these few files in a
// third of the time that the several hundred modules of the packages take.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { bundleWithCommand, writeBundle } from './bundling.ts';
import { root } from './checkout.ts';
import { bundleQuickFiles } from './quick-files.ts';
import { bundlePage, pages } from './web-pages.ts';

export async function bundleCommand() {
  const folder = join(root, '.build', 'bundle');
  const entryPoints = { main: 'packages/cli/src/main.ts' };
  const { files } = await bundleWithCommand(folder, entryPoints);
  // This folder has the compiled code of the earlier bundle.
  rmSync(join(root, '.build', 'code-cache'), { recursive: true, force: true });
  for (const page of pages)
    for (const [name, contents] of await bundlePage(page)) files.set(join(folder, page, name), contents);
  for (const [name, contents] of Object.entries(await bundleQuickFiles())) files.set(join(folder, name), contents);
  writeBundle(folder, files, entryPoints);
}
