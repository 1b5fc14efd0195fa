// Runs npm on Windows too. This module has no dependencies.
import path from 'node:path';

/**
 * Returns the command line that runs npm. On Windows `npm` is a batch file, and a shell would split arguments at their
 * spaces.
 */
export function npmCommand(...args: string[]) {
  if (process.platform !== 'win32') return ['npm', ...args];
  const { npm_execpath: caller = '' } = process.env;
  const included = path.join(path.dirname(process.execPath), 'node_modules', 'npm', 'bin', 'npm-cli.js');
  return [process.execPath, caller.endsWith('npm-cli.js') ? caller : included, ...args];
}
