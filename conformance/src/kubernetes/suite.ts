import { runScenarios } from '../autopilot/run-scenarios.ts';
import { runOnSites } from '../deploy/deploy-site.ts';
import { labNeeds } from '../lab/host.ts';
import { Lab } from '../lab/lab.ts';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { checkControllers } from './controllers.ts';
import { checkGreedyTenant } from './greedy-tenant.ts';
import { runInLab } from './lab-node.ts';
import { labParts } from './lab-parts.ts';
import { checkLargeSecrets } from './large-secrets.ts';
import { checkLeaderKills } from './leader-kills.ts';
import { checkGaps, checkRestore } from './restore.ts';
import { measureSpeed } from './speed.ts';
import { checkWriteLimit } from './write-limit.ts';

/** Runs Quorate under a real kube-apiserver, and the manifests and the Helm chart of `deploy` under a real kubelet. */
export async function runKubernetesSuite(options: Options, report: Report): Promise<void> {
  const parts = [
    { name: 'controllers', run: checkControllers },
    { name: 'load', run: checkGreedyTenant },
    { name: 'limit', run: checkWriteLimit },
    { name: 'leader', run: checkLeaderKills },
    { name: 'speed', run: measureSpeed },
    { name: 'memory', isQuick: true, run: checkLargeSecrets },
  ];
  await runOnSites(parts, options, report);
  const inLab = Object.keys(labParts)
    .filter((name) => !options.quick && name.includes(options.filter) && !report.lacks(name, ...labNeeds()))
    .map((name) => ({ name, run: (lab: Lab) => runInLab(lab, name, options.dnsSeconds) }));
  await runScenarios(inLab, { options, report, concurrency: 1, newSite: () => new Lab() });
}

export const runBackupKubernetesSuite = (options: Options, report: Report): Promise<void> =>
  runOnSites(
    [
      { name: 'a restore brings deleted objects back to kube-apiserver', run: checkRestore },
      { name: 'kube-apiserver is right after restores with a gap', run: checkGaps },
    ],
    options,
    report,
  );
