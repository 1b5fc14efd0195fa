import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import { onPath, serverProgram, toolProgram } from '@quorate/harness';
import { type DeploySite, runOnSites } from '../deploy/deploy-site.ts';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { kubernetesProgram } from './api-server.ts';
import { checkControllers } from './controllers.ts';
import { checkGreedyTenant } from './greedy-tenant.ts';
import { checkLargeSecrets } from './large-secrets.ts';
import { checkLeaderKills } from './leader-kills.ts';
import { checkRestore } from './restore.ts';
import { checkWriteLimit } from './write-limit.ts';

/** The scenario gets its own network, mounts and process ids, so the kernel removes all of them when it ends. */
async function runInNamespaces(site: DeploySite, file: string, ...args: string[]): Promise<void> {
  const unshare = ['--pdeathsig=KILL', 'unshare', '--net', '--mount', '--pid', '--mount-proc', '--kill-child'];
  await site.run('setpriv', ...unshare, 'ip', 'link', 'add', 'name', 'pods', 'type', 'bridge').catch(() => {
    assert.fail('the scenario needs root on Linux, util-linux and iproute2');
  });
  const scenario = [process.execPath, fileURLToPath(new URL(file, import.meta.url)), ...args];
  const variable = `KUBE_APISERVER=${kubernetesProgram()}`;
  const child = site.spawn('scenario', 'env', variable, 'setpriv', ...unshare, ...scenario);
  child.process.stdout.pipe(process.stdout);
  assert.ok((await child.exited) === 0, 'the scenario has failed; --keep keeps its logs and volumes');
}

function runScenario(site: DeploySite, { dnsSeconds }: Options): Promise<void> {
  for (const program of [serverProgram('etcd37'), toolProgram('etcdctl', '3.7')])
    if (!program.found) assert.fail(program.reason);
  return runInNamespaces(site, 'scenario.js', String(dnsSeconds));
}

/** The scenario has no network, so this function downloads the definitions of the custom resources for it. */
async function runChartScenario(site: DeploySite, part: string): Promise<void> {
  for (const program of ['helm', 'kubectl', 'go']) assert.ok(onPath(program), `${program} is not on the PATH`);
  const download = async (module: string): Promise<string> =>
    JSON.parse(await site.run('go', 'mod', 'download', '-json', module)).Dir;
  const certManager = await download('github.com/cert-manager/cert-manager@v1.21.3');
  const operator = await download('github.com/prometheus-operator/prometheus-operator@v0.92.1');
  await runInNamespaces(
    site,
    'chart-scenario.js',
    part,
    ...['certificates', 'issuers'].map((name) => `${certManager}/deploy/crds/cert-manager.io_${name}.yaml`),
    ...['servicemonitors', 'prometheusrules'].map(
      (name) => `${operator}/example/prometheus-operator-crd/monitoring.coreos.com_${name}.yaml`,
    ),
  );
}

/** Runs the manifests and the Helm chart of `deploy` under a real kube-apiserver, without a container engine. */
export function runKubernetesSuite(options: Options, report: Report): Promise<void> {
  const parts = [
    { name: 'controllers', run: checkControllers },
    { name: 'load', run: checkGreedyTenant },
    { name: 'limit', run: checkWriteLimit },
    { name: 'leader', run: checkLeaderKills },
    { name: 'memory', isQuick: true, run: checkLargeSecrets },
    { name: 'scenario', run: runScenario },
    ...['installs', 'upgrades'].map((part) => ({
      name: `chart ${part}`,
      run: (site: DeploySite) => runChartScenario(site, part),
    })),
  ];
  return runOnSites(parts, options, report);
}

export const runBackupKubernetesSuite = (options: Options, report: Report): Promise<void> =>
  runOnSites([{ name: 'a restore brings deleted objects back to kube-apiserver', run: checkRestore }], options, report);
