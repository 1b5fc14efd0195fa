// Paths and commands that work on Windows too, and in folders of any name. This module has no dependencies.
import path from 'node:path';

/**
 * Returns the command line that runs npm. On Windows `npm` is a batch file, and a shell would split arguments at their
 * spaces.
 * @param {string[]} args
 */
export function npmCommand(...args) {
  if (process.platform !== 'win32') return ['npm', ...args];
  const { npm_execpath: caller = '' } = process.env;
  const included = path.join(path.dirname(process.execPath), 'node_modules', 'npm', 'bin', 'npm-cli.js');
  return [process.execPath, caller.endsWith('npm-cli.js') ? caller : included, ...args];
}

/**
 * Returns the source of a compiled module. Any other file is its own source.
 * @param {string} root the checkout, which may itself be in a folder `dist`
 * @param {string} built
 * @param {typeof path.posix} paths
 */
export function sourceOf(root, built, paths = path) {
  const parts = paths.relative(root, built).split(paths.sep);
  const index = parts.indexOf('dist');
  return index === -1 ? built : paths.join(root, ...parts.with(index, 'src')).replace(/\.js$/, '.ts');
}

/**
 * Returns the compiled form of a module in TypeScript. Any other file runs as it is.
 * @param {string} root
 * @param {string} source
 */
export function builtOf(root, source) {
  const parts = path.relative(root, source).split(path.sep);
  if (!source.endsWith('.ts')) return source;
  return path.join(root, ...parts.with(parts.indexOf('src'), 'dist')).replace(/\.ts$/, '.js');
}
