import { bundleDashboard } from '../../packages/dashboard/scripts/bundle.mjs';

const loader = `import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import { Dashboard } from '@quorate/gateway';
export async function loadDashboard() {
  const { files } = await import('dashboard-texts');
  return Dashboard.create(new Map(files.map(([name, text]) => [name, Buffer.from(text)])), (bytes) => promisify(gzip)(bytes));
}`;

/**
 * Puts the dashboard into the code, because the executable and the bundle of a program have no files beside them.
 * @type {import('esbuild').Plugin}
 */
export const embeddedDashboard = {
  name: 'embedded-dashboard',
  setup({ onLoad, onResolve }) {
    onLoad({ filter: /start[\\/]dashboard-files\.ts$/ }, () => ({ contents: loader }));
    onResolve({ filter: /^dashboard-texts$/ }, ({ path }) => ({ path, namespace: 'dashboard' }));
    onLoad({ filter: /./, namespace: 'dashboard' }, async () => {
      const decoder = new TextDecoder('utf-8', { fatal: true });
      const files = [...(await bundleDashboard())].map(([name, content]) => [name, decoder.decode(content)]);
      return { contents: `export const files = ${JSON.stringify(files)};` };
    });
  },
};
