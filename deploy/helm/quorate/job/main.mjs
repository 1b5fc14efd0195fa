// The program of the chart's jobs. `prepare` runs before Helm changes any object, and `update` runs afterwards. Both
// may be interrupted and repeated at any time.
import { readFileSync } from 'node:fs';
import { connectAs, readPassword } from './cluster.mjs';
import { replaceMembers, shrinkCluster } from './members.mjs';
import { retry } from './retry.mjs';
import { applyUsers } from './users.mjs';

/** @type {import('./cluster.mjs').Settings} */
const settings = JSON.parse(readFileSync(new URL('settings.json', import.meta.url), 'utf8'));
const { auth } = settings;

// Process 1 of a container ignores a signal that it does not handle.
process.on('SIGTERM', () => process.exit(143));

const rootPassword = () => readPassword('/root-password/password', auth.rootPassword);
/** @type {import('./cluster.mjs').WithClient} */
const asRoot = (use) => connectAs(settings, auth.enabled ? { user: 'root', password: rootPassword() } : undefined, use);

if (process.argv[2] === 'prepare') await retry(shrinkCluster(settings, asRoot));
else {
  await retry(replaceMembers(settings, asRoot));
  if (auth.enabled) await retry(() => asRoot((client) => applyUsers(client, settings, rootPassword())));
  console.log(`All ${settings.replicas} members are up to date and ready.`);
}
