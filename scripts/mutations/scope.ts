// Names the code from which random mutations are drawn. A new file of these packages is included by default.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { candidatesOf, type Mutation } from './candidates.ts';

const packages = [
  ...['server', 'state-machine', 'replica', 'storage', 'bbolt', 'transport', 'gateway', 'proxy', 'tls'],
  ...['recovery', 'autopilot', 'backup', 'client'],
];

/** These files handle neither data nor access. */
const leftOut = {
  'tests and their helpers': /\.test\.ts$|\/(?:testing|simulation)\//,
  declarations: /\.d\.ts$/,
  'help texts': /\/help\.ts$/,
  'metrics, traces and profiles': /metrics[/.-]|\/tracing[/-]|\/profile-pages\.ts$/,
};

/** Accepts a path with or without `packages/`, and returns it without. */
export const inPackages = (path: string) => path.replace(/^(?:\.\/)?packages\//, '');

/**
 * Returns the sources in the scope, relative to `packages`.
 * @param root the checkout
 */
export function sourcesIn(root: string, prefix = '') {
  const sources = packages.flatMap((name) =>
    readdirSync(join(root, 'packages', name, 'src'), { recursive: true, encoding: 'utf8' })
      .map((path) => `${name}/src/${path.replaceAll('\\', '/')}`)
      .filter((path) => path.endsWith('.ts') && !Object.values(leftOut).some((pattern) => pattern.test(path)))
      .filter((path) => path.startsWith(inPackages(prefix)))
      .sort(),
  );
  if (sources.length === 0) throw new Error(`no source in the scope of the mutations begins with ${prefix}`);
  return sources;
}

export const mutationsIn = (root: string, prefix = ''): Mutation[] =>
  sourcesIn(root, prefix).flatMap((file) => candidatesOf(file, readFileSync(join(root, 'packages', file), 'utf8')));
