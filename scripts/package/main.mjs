// Builds the packages that are published, and tries them in an empty project outside the checkout.
import { packAll } from './pack.mjs';
import { tryPackages } from './try-packages.mjs';

await tryPackages(await packAll(), process.argv.includes('--test-runners'));
