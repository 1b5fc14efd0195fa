// Builds the package `quorate` into the folder `dist` of the checkout: the member for programs, the command, and their
// types. npm runs this after an installation from git and before it packs the checkout.
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { bundleCommonJs, bundleCtl, bundleModules, root } from '../bundling.mjs';
import { markInstalled } from '../setup.mjs';
import { bundlePage, pages } from '../web-pages.mjs';
import { collectDeclarations, commonJsDeclarations } from './declarations.mjs';
import { embeddedPages } from './embedded-pages.mjs';
import { bundledLicenses } from './licenses.mjs';
import { declarationsOf, dist, modules } from './modules.mjs';

/**
 * @param {string} path
 * @param {string | Buffer} contents
 */
function write(path, contents) {
  const target = join(dist, path);
  mkdirSync(dirname(target), { recursive: true });
  writeFileSync(target, contents);
}

async function buildPackage() {
  const tsc = join(root, 'node_modules', 'typescript', 'bin', 'tsc');
  const { status } = spawnSync(
    process.execPath,
    [tsc, '-b', 'packages/server', 'packages/testing', 'packages/backup'],
    {
      cwd: root,
      stdio: ['ignore', 2, 2],
    },
  );
  if (status !== 0) process.exit(status ?? 1);
  rmSync(dist, { recursive: true, force: true });
  const entryPoints = {
    ...modules,
    main: 'packages/cli/src/main.ts',
    'member-worker': 'packages/server/src/start/worker/member-worker.ts',
  };
  const { files, inputs } = await bundleModules(dist, entryPoints, [], [embeddedPages]);
  mkdirSync(dist);
  for (const [path, contents] of files) writeFileSync(path, contents);
  for (const [path, text] of collectDeclarations(Object.values(modules).map(declarationsOf))) write(path, text);
  await writeCommonJs();
  for (const [name, contents] of Object.entries(await bundleCtl())) write(name, contents);
  const licenses = 'third-party-licenses.txt';
  write(licenses, bundledLicenses(inputs));
  for (const page of pages) write(join(page, licenses), (await bundlePage(page)).get(licenses) ?? '');
  cpSync(join(root, 'packages', 'cli', 'bin'), join(dist, 'bin'), { recursive: true });
}

/** Node.js loads modules from CommonJS too, but Jest does not. */
async function writeCommonJs() {
  const names = Object.keys(modules);
  write(
    'all.cjs',
    await bundleCommonJs(names.map((name) => `export * as ${name} from './${modules[name]}';`).join('\n'), [
      embeddedPages,
    ]),
  );
  for (const name of names) {
    write(`${name}.cjs`, `module.exports = require('./all.cjs').${name};\n`);
    write(`${name}.d.cts`, commonJsDeclarations(declarationsOf(modules[name])));
  }
}

// npm also runs this script after an installation in the checkout, which need not be repeated then.
if (['install', 'ci'].includes(process.env.npm_command ?? '')) markInstalled();
await buildPackage();
