// The program of the chart's jobs. `recover` and `prepare` run before Helm changes any object, and `repair` and
// `update` run afterwards. All may be interrupted and repeated at any time.
import { readFileSync } from 'node:fs';
import { connectAs, readPassword } from './cluster.mjs';
import { checkDomain } from './domain.mjs';
import { repairMembers, replaceMembers, shrinkCluster } from './members.mjs';
import { checkPeerPortIsClosed } from './peer-port.mjs';
import { checkNoRecovery, recover } from './recovery.mjs';
import { recoveryRecords } from './recovery-records.mjs';
import { recoverySteps } from './recovery-steps.mjs';
import { PermanentError, retry } from './retry.mjs';
import { applyUsers } from './users.mjs';

const readJson = (name) => JSON.parse(readFileSync(new URL(name, import.meta.url), 'utf8'));
/** @type {import('./cluster.mjs').Settings} */
const settings = readJson('settings.json');
const { auth } = settings;
/** A network plugin may need this long to apply a new NetworkPolicy. */
const policyDelayMsMax = 60_000;

// Process 1 of a container ignores a signal that it does not handle.
process.on('SIGTERM', () => process.exit(143));

const rootPassword = () => readPassword('/root-password/password', auth.rootPassword);
/** @type {import('./cluster.mjs').WithClient} */
const asRoot = (use) => connectAs(settings, auth.enabled ? { user: 'root', password: rootPassword() } : undefined, use);

const checkOwnDomain = () =>
  settings.findsDomain || checkDomain(settings.serviceDomain, readFileSync('/etc/resolv.conf', 'utf8'));
const records = recoveryRecords(settings.name);

const jobs = {
  async recover() {
    const options = readJson('recovery.json');
    const deps = { ...records, ...recoverySteps(settings.name, options) };
    console.log(await recover(deps, { ...options, nowMs: Date.now() }));
  },
  async prepare() {
    await checkOwnDomain();
    checkNoRecovery(await records.load());
    await retry(shrinkCluster(settings, asRoot));
  },
  repair: () => retry(() => repairMembers(settings)),
  async update() {
    await checkOwnDomain();
    await retry(replaceMembers(settings, asRoot));
    if (auth.enabled) await retry(() => asRoot((client) => applyUsers(client, settings, rootPassword())));
    // Without TLS, only the NetworkPolicy keeps other pods from bypassing the users.
    if (auth.enabled && !settings.hasTls && settings.hasNetworkPolicy)
      await retry(
        () => checkPeerPortIsClosed(`http://${settings.name}-0.${settings.name}-members:2380`),
        policyDelayMsMax,
      );
    console.log(`All ${settings.replicas} members are up to date and ready.`);
  },
};

await jobs[process.argv[2]]().catch((error) => {
  console.error(error instanceof PermanentError ? error.message : error);
  process.exit(1);
});
