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
  const [{ files }, quickFiles, pageFiles] = await Promise.all([
    bundleWithCommand(folder, entryPoints),
    bundleQuickFiles(),
    Promise.all(pages.map(async (page) => [page, await bundlePage(page)] as const)),
  ]);
  for (const [name, contents] of Object.entries(quickFiles)) files.set(join(folder, name), contents);
  for (const [page, own] of pageFiles)
    for (const [name, contents] of own) files.set(join(folder, page, name), contents);
  // This folder has the compiled code of the earlier bundle.
  rmSync(join(root, '.build', 'code-cache'), { recursive: true, force: true });
  writeBundle(folder, files, entryPoints);
}
