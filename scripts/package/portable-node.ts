// Chooses the Node.js that goes into the Debian package and into the single file.
import { tool } from '../platforms/tools.ts';

/**
 * Returns the libraries that a build of Node.js loads from its installation, and that the official build contains.
 * @param variables those of `process.config`
 */
export function sharedLibrariesOf(variables: object) {
  return Object.entries(variables).flatMap(([name, value]) => {
    if (name === 'icu_gyp_path') return String(value).endsWith('icu-system.gyp') ? ['icu'] : [];
    const isShared = /^node_shared(_|$)/.test(name) && String(value) === 'true';
    return isShared ? [name.replace(/^node_shared_?/, '') || 'node'] : [];
  });
}

/** Returns a file of the official build of the running version, which npm has as a package. */
export const officialFile = (file: string) => tool(`node-linux-${process.arch}@${process.versions.node}`, file);

/**
 * Returns the path of a Node.js that also runs on other machines. The builds of conda-forge, Homebrew and most
 * distributions do not, so the official build replaces them.
 */
export async function portableNode({
  variables = process.config.variables,
  platform = process.platform,
  install = officialFile,
}: {
  variables?: object;
  platform?: string;
  install?: typeof officialFile;
} = {}) {
  const libraries = sharedLibrariesOf(variables);
  if (libraries.length === 0) return process.execPath;
  const problem = `${process.execPath} needs shared libraries that other machines lack (${libraries.join(', ')})`;
  const advice = 'Run this command with a Node.js from nodejs.org';
  if (platform !== 'linux') throw new Error(`${problem}. ${advice}.`);
  console.error(`${problem}, so the build uses the official Node.js ${process.versions.node} from npm.`);
  return install('bin/node').catch((cause) => {
    throw new Error(`npm could not install that Node.js. ${advice}.\n${cause.message}`, { cause });
  });
}
