// Builds the package `quorate`: the member for programs, the command, and their types.
import { cpSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { bundleCommonJs, bundleWithCommand, replaceFile } from '../bundling.ts';
import { root } from '../checkout.ts';
import { bundleQuickFiles } from '../quick-files.ts';
import { bundlePage, pages } from '../web-pages.ts';
import { collectDeclarations, commonJsDeclarations, compileDeclarations, declarationsOf } from './declarations.ts';
import { directImports } from './direct-imports.ts';
import { embeddedPages } from './embedded-pages.ts';
import { bundledLicenses } from './licenses.ts';
import { modules } from './modules.ts';
import { textCodecs } from './text-codecs.ts';

/** @param dist the folder that gets the files */
export async function buildPackage(dist: string) {
  const write = (path: string, contents: string | Buffer) => replaceFile(resolve(dist, path), Buffer.from(contents));
  compileDeclarations();
  rmSync(dist, { recursive: true, force: true });
  const entryPoints = {
    ...modules,
    main: 'packages/cli/src/main.ts',
    'member-worker': 'packages/server/src/start/worker/member-worker.ts',
  };
  const { files, inputs } = await bundleWithCommand(dist, entryPoints, [
    embeddedPages,
    textCodecs,
    directImports('client'),
  ]);
  for (const [path, contents] of files) write(path, contents);
  for (const [path, text] of collectDeclarations(Object.values(modules).map(declarationsOf))) write(path, text);
  // Node.js loads modules from CommonJS too, but Jest does not.
  const all = Object.entries(modules).map(([name, source]) => `export * as ${name} from './${source}';`);
  write('all.cjs', await bundleCommonJs(all.join('\n'), [embeddedPages, textCodecs]));
  for (const [name, source] of Object.entries(modules)) {
    write(`${name}.cjs`, `module.exports = require('./all.cjs').${name};\n`);
    write(`${name}.d.cts`, commonJsDeclarations(declarationsOf(source)));
  }
  for (const [name, contents] of Object.entries(await bundleQuickFiles())) write(name, contents);
  const licenses = 'third-party-licenses.txt';
  write(licenses, bundledLicenses(inputs));
  for (const page of pages) write(join(page, licenses), (await bundlePage(page)).get(licenses) ?? '');
  cpSync(join(root, 'packages', 'cli', 'bin'), join(dist, 'bin'), { recursive: true });
}
