// Builds the packages that are published, as tarballs in `.build/packages`.
//
//     npm run package                      builds them
//     npm run package -- --test            also tries them in empty projects outside the checkout
//     npm run package -- --test-runners    also tries them with vitest, Jest and a browser
import { parseArgs } from 'node:util';
import { buildOrExit, compile, install } from '../checkout.mjs';

const { tarballs, values } = await buildOrExit(async () => {
  const { values } = parseArgs({ options: { test: { type: 'boolean' }, 'test-runners': { type: 'boolean' } } });
  install();
  const { packAll } = await import('./pack.mjs');
  return { tarballs: await packAll(), values };
});
if (values.test || values['test-runners']) {
  await buildOrExit(compile);
  const { tryPackages } = await import('./try-packages.mjs');
  await tryPackages(tarballs, values['test-runners'] === true);
}
