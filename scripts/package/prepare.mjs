// Builds the package `quorate` into the folder `dist` of the checkout. npm runs this script after an installation in
// the checkout or from git, and before it packs the checkout.
import { join } from 'node:path';
import '../../packages/cli/bin/check-node.cjs';

const { buildOrExit, hasBuildTools, install, markInstalled, root } = await import('../checkout.ts');
await buildOrExit(async () => {
  // npm would install a link to its temporary clone, and then delete the clone. The variable marks such a clone.
  if (process.env.npm_config_global === 'true' && process.env._PACOTE_NO_PREPARE_)
    throw new Error('npm cannot install a git URL globally. Run `npm run package` in a clone, and install the tarball');
  if (!hasBuildTools()) install();
  const { buildPackage } = await import('./build.ts');
  await buildPackage(join(root, 'dist'));
  // The build has shown that this installation works, so it need not be repeated.
  if (['install', 'ci'].includes(process.env.npm_command ?? '')) markInstalled();
});
