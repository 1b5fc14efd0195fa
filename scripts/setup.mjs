// Prepares a checkout with only Node.js and npm: installs the dependencies when the lock file has changed, and bundles
// `bin/quorate`. `--no-bundle` omits the bundle. The npm scripts run this script first. It is JavaScript, so that an
// old Node.js reaches the check.
import '../packages/cli/bin/check-node.cjs';

const { buildOrExit, install } = await import('./checkout.ts');
await buildOrExit(async () => {
  install();
  const { bundleCommand } = await import('./bundle.ts');
  const { forwardModules } = await import('./package/modules.ts');
  if (!process.argv.includes('--no-bundle')) await bundleCommand();
  forwardModules();
});
