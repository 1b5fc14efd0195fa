// Prepares a checkout with only Node.js and npm: installs the dependencies when the lock file has changed, and builds
// what has changed. The npm scripts run this script first. With `--command` it builds only `bin/quorate`, and with
// `--types` it also checks the types.
import { buildOrExit, compile, install } from './checkout.mjs';

await buildOrExit(async () => {
  install();
  const { bundleCommand } = await import('./bundle.mjs');
  if (process.argv.includes('--command')) return bundleCommand();
  compile({ checksTypes: process.argv.includes('--types') });
  await bundleCommand();
  const { forwardModules } = await import('./package/modules.mjs');
  forwardModules();
});
