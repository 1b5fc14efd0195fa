// Installs and upgrades the chart with a real helm, kube-apiserver and kube-controller-manager, and with real members.
// The arguments are `installs` or `upgrades`, and the definitions of the custom resources.
import assert from 'node:assert/strict';
import { DeploySite } from '../deploy/deploy-site.ts';
import { startChartCluster } from './chart-cluster.ts';
import { checkCertManager, checkObjects, checkWithoutTls } from './chart-installs.ts';
import { checkUpgrades } from './chart-upgrades.ts';
import { step } from './step.ts';

assert.equal(process.pid, 1, 'this program changes the network and the mounts; the suite kubernetes starts it');
process.umask(0o022);
const site = new DeploySite(process.cwd());
const [part, ...definitions] = process.argv.slice(2);
const cluster = await step('Kubernetes starts', () => startChartCluster(site, definitions));
process.on('uncaughtExceptionMonitor', () => {
  for (const { log } of cluster.kubelet.jobs.slice(-3)) console.log(`-- a job\n${log}`);
});
const checks = part === 'installs' ? [checkWithoutTls, checkCertManager, checkObjects] : [checkUpgrades];
for (const check of checks) await check(cluster);
process.exit(0);
