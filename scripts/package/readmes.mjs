// Follows each README in an empty project: runs its `npm install`, and then each of its blocks of JavaScript. Only two
// things are replaced: the path of the clone with the tarball that it builds, and the default endpoint with that of a
// member on a free port.
import { cpSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { startTestCluster } from '@quorate/testing';
import { root } from '../bundling.mjs';
import { createProject, npmInstall, run, tarballOf } from './commands.mjs';

/** Returns the name of the tarball that a page installs. @param {string} page @param {string} text */
export function installedBy(page, text) {
  const [, source = ''] = /^npm install (?:--save-dev )?(\S+)/m.exec(text) ?? [];
  if (source === 'git+file:///path/to/the/clone') return 'quorate';
  const [, name] = /^\/path\/to\/the\/clone\/\.build\/packages\/([a-z-]+)-\*\.tgz$/.exec(source) ?? [];
  if (name === undefined) throw new Error(`${page} installs "${source}", which is not published`);
  return name;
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
        const name = installedBy(page, text);
        const project = join(parent, name);
        if (!existsSync(project)) await npmInstall(createProject(project), tarballOf(name));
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
