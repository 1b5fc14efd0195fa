// Follows each README in an empty project: runs its `npm install`, and then each of its blocks of JavaScript. Only two
// things are replaced: the path of the clone, and the default endpoint with that of a member on a free port.
import { cpSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { startTestCluster } from '@quorate/testing';
import { root } from '../checkout.mjs';
import { createProject, quietNpm, run } from './commands.mjs';

/** Puts the path of this checkout into the commands of a page. @param {string} text */
export const withClonePath = (text) => text.replaceAll('/path/to/the/clone', `'${root.replaceAll("'", `'\\''`)}'`);

/**
 * Runs the first `npm install` of a page in a project. Pages with the same command share the project.
 * @param {string} parent
 * @param {string} page
 * @param {string} text
 */
async function installAsOn(parent, page, text) {
  const [command] = /^npm install [^#\n]*[^#\s]/m.exec(text) ?? [];
  if (command === undefined) throw new Error(`${page} has code, but installs nothing`);
  const project = join(parent, command.replace(/\W+/g, '-'));
  if (!existsSync(project)) await run(createProject(project), ['sh', '-c', withClonePath(command)], quietNpm);
  return project;
}

/** @param {string} parent a folder outside any project */
export async function tryReadmes(parent) {
  const folders = [root, ...readdirSync(join(root, 'packages')).map((name) => join(root, 'packages', name))];
  const cluster = await startTestCluster();
  const [endpoint] = cluster.endpoints;
  try {
    for (const page of folders.map((folder) => join(folder, 'README.md')).filter(existsSync)) {
      const text = readFileSync(page, 'utf8');
      for (const [, code] of text.matchAll(/^```[jt]s\n(.*?)^```/gms)) {
        const project = await installAsOn(parent, page, text);
        cpSync(new URL('project/readme-context.mjs', import.meta.url), join(project, 'context.mjs'));
        writeFileSync(join(project, 'block.mjs'), code.replace(/(http:\/\/)?(127\.0\.0\.1|localhost):2379/g, endpoint));
        const isFragment = !/^import /m.test(code) || (/\bclient\s*\./.test(code) && !/\bclient =/.test(code));
        const args = isFragment ? ['context.mjs', 'block.mjs', endpoint] : ['block.mjs'];
        await run(project, [process.execPath, ...args]).catch((error) => {
          throw new Error(`${page}:\n${code}\n${error.message}`);
        });
      }
    }
  } finally {
    await cluster.stop();
  }
}
