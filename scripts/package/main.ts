// Builds the packages that are published, as tarballs in `.build/packages`.
//
//     npm run package                      builds them
//     npm run package -- --test            also tries them in empty projects outside the checkout
//     npm run package -- --test-runners    also tries them with vitest, Jest and a browser
import { parseArgs } from 'node:util';
import { buildOrExit } from '../checkout.ts';

const { tarballs, values } = await buildOrExit(async () => {
  const { values } = parseArgs({ options: { test: { type: 'boolean' }, 'test-runners': { type: 'boolean' } } });
  const { packAll } = await import('./pack.ts');
  return { tarballs: await packAll(), values };
});
if (values.test || values['test-runners']) {
  const { tryPackages } = await import('./try-packages.ts');
  await tryPackages(tarballs, values['test-runners'] === true);
}
