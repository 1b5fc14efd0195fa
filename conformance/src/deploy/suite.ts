import { run, scratchDir } from '@quorate/harness';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { checkChartOutput, checkChartPackage, checkManifestsAreCurrent, checkRefusedValues } from './chart.ts';
import { type DeploySite, runOnSites } from './deploy-site.ts';
import { checkUnderDocker } from './docker.ts';
import {
  checkBackupLifecycle,
  checkFixedFields,
  checkLongStart,
  checkMetricsServices,
  checkPodSecurity,
  checkPublishedPorts,
  checkUpdateRules,
} from './manifest-rules.ts';
import { checkKubernetes } from './members.ts';
import { checkNetworkPolicy } from './network-policy.ts';
import { checkImageCommands, checkUnits } from './packaged-command.ts';
import { deployFile, manifestFiles } from './settings.ts';

/** A check is skipped if its shell command fails. The command `unshare` needs root on Linux. */
type Check = [name: string, check: (site: DeploySite) => unknown, precondition?: string];

/** Checks the files in `deploy`. The quick form needs no lab. The filter may have several texts, with commas. */
export async function runDeploySuite(options: Options, report: Report): Promise<void> {
  const python = scratchDir('python');
  async function checkSchemas(site: DeploySite): Promise<void> {
    for (const file of manifestFiles.map(deployFile))
      await site.run('env', `PYTHONPATH=${python}`, 'python3', '-m', 'kubernetes_validate', '--strict', file);
  }
  const checks: Check[] = [
    ['the security settings of the pods', checkPodSecurity],
    ['the ports that containers publish', checkPublishedPorts],
    ['the rules for an update', checkUpdateRules],
    ['the services for metrics', checkMetricsServices],
    ['the time for a long start', checkLongStart],
    ['the probes and the end of the continuous backup', checkBackupLifecycle],
    ['the fields that an installation cannot change', checkFixedFields],
    ['the chart makes the manifests', checkManifestsAreCurrent, 'helm version'],
    ['the chart passes `helm lint`, and keeps the text of its values', checkChartOutput, 'helm version'],
    ['the chart lets only the members reach the peer port', checkNetworkPolicy, 'helm version'],
    ['the chart refuses values that cannot work', checkRefusedValues, 'helm version'],
    ['the chart has the alerts and the dashboard after `helm package`', checkChartPackage, 'helm version'],
    ['the units of systemd', checkUnits, 'systemd-analyze --version'],
    ['the commands of the image', checkImageCommands],
    ['the members and the backups of Kubernetes with TLS', checkKubernetes, 'unshare --mount etcdctl version'],
    ['the schemas of the manifests', checkSchemas, 'python3 -m pip install --quiet --target . kubernetes-validate'],
  ];
  const isSelected = (name: string) => options.filter.split(',').some((text) => name.includes(text));
  for (const [name, check, precondition = 'true'] of checks) {
    if (!isSelected(name)) continue;
    const { exit, stderr } = await run('sh', ['-c', precondition], { cwd: python, timeoutMs: 600_000 });
    const scenario = { name, isQuick: true, run: async (site: DeploySite) => void (await check(site)) };
    if (exit === 0) await runOnSites([scenario], { ...options, filter: '' }, report);
    else report.missing(name, `\`${precondition}\` fails: ${stderr.trim()}`);
  }
  if (!options.quick) await checkUnderDocker(isSelected, report);
}
