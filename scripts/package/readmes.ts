// Follows each README in an empty project: runs its `npm install`, and then each of its blocks of code as a program.
// Only two things are replaced: the path of the clone, and the default endpoint with that of a member on a free port.
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { Child, waitUntil } from '@quorate/harness';
import type { TestCluster } from '@quorate/testing';
import { startTestCluster } from '@quorate/testing';
import { transformSync } from 'esbuild';
import { root } from '../checkout.ts';
import { codeBlocks } from './code-blocks.ts';
import { createProject, quietNpm, run } from './commands.ts';

/** Puts the path of this checkout into the commands of a page. */
export const withClonePath = (text: string) =>
  text.replaceAll('/path/to/the/clone', `'${root.replaceAll("'", `'\\''`)}'`);

/** Runs the first `npm install` of a page in a project. Pages with the same command share the project. */
async function installAsOn(parent: string, page: string, text: string) {
  const [command] = /^npm install [^#\n]*[^#\s]/m.exec(text) ?? [];
  if (command === undefined) throw new Error(`${page} has code, but installs nothing`);
  const project = join(parent, command.replace(/\W+/g, '-'));
  if (!existsSync(project)) await run(createProject(project), ['sh', '-c', withClonePath(command)], quietNpm);
  return project;
}

export async function runBlock(project: string, code: string, cluster: TestCluster) {
  const [endpoint = ''] = cluster.endpoints;
  writeFileSync(join(project, 'block.mjs'), code.replace(/(http:\/\/)?(127\.0\.0\.1|localhost):2379/g, endpoint));
  // Readers have their own certificates.
  for (const name of code.match(/[\w-]+\.pem/g) ?? []) writeFileSync(join(project, name), '');
  const [, prefix] = /of client\.watch\(\{ prefix: '([^']*)'/.exec(code) ?? [];
  if (prefix === undefined) return void (await run(project, [process.execPath, 'block.mjs']));
  // A loop over a watch never ends. It works if it prints an event.
  const client = cluster.connect();
  const child = new Child(process.execPath, ['block.mjs'], { cwd: project });
  await waitUntil('an event', 60_000, async () => {
    if (child.exit !== undefined) throw new Error(child.log);
    await client.put(`${prefix}key`, '1');
    return child.stdout !== '';
  }).finally(() => child.stop());
}

/**
 * Throws if an example imports a package that the project lacks. The tests of each library run its examples.
 * @param examples the folder
 */
function resolveImports(project: string, examples: string) {
  for (const name of readdirSync(examples).filter((file) => file.endsWith('.mjs'))) {
    const imports = readFileSync(join(examples, name), 'utf8').matchAll(/ from '(?!node:)([^']+)';$/gm);
    for (const [, specifier = ''] of imports) createRequire(join(project, name)).resolve(specifier);
  }
}

/** @param parent a folder outside any project */
export async function tryReadmes(parent: string) {
  const foldersIn = (name: string) => readdirSync(join(root, name)).map((one) => join(root, name, one));
  await using cluster = await startTestCluster();
  for (const folder of [root, ...foldersIn('packages'), ...foldersIn('examples')]) {
    const [page, examples] = [join(folder, 'README.md'), join(folder, 'examples')];
    const text = existsSync(page) ? readFileSync(page, 'utf8') : '';
    const blocks = codeBlocks(text);
    if (blocks.length === 0) continue;
    const project = await installAsOn(parent, page, text);
    if (existsSync(examples)) resolveImports(project, examples);
    for (const { code, isTypeScript } of blocks) {
      const program = isTypeScript ? transformSync(code, { loader: 'ts', target: 'node26' }).code : code;
      await runBlock(project, program, cluster).catch((error) => {
        throw new Error(`${page}:\n${code}\n${error.message}`);
      });
    }
  }
}
