import type { DeploySite } from '../deploy/deploy-site.ts';
import { checkBackups } from './chart-backups.ts';
import { checkInstalls } from './chart-installs.ts';
import { checkManual } from './chart-manual.ts';
import { checkRequests } from './chart-requests.ts';
import { checkAdoption, checkUpgrades } from './chart-upgrades.ts';
import { checkKubeadm } from './kubeadm.ts';
import { type Namespace, openNamespace } from './namespace.ts';
import { checkUnderApiServer } from './scenario.ts';
import { startSingleNode, unusualNetwork, usualNetwork } from './single-node.ts';
import { step } from './step.ts';

export const nodeName = 'quorate-lab-node';

interface Part {
  run(site: DeploySite, dnsSeconds: number): Promise<void>;
  readonly needsFormerImage?: boolean;
}

const inNamespace = (check: (namespace: Namespace) => Promise<void>, network = usualNetwork): Part => ({
  async run(site, dnsSeconds) {
    await step('Kubernetes starts', () => startSingleNode(site, network, dnsSeconds));
    const namespace = await openNamespace(site, 'default');
    await check(namespace).catch(async (error) => {
      console.log(await namespace.describe());
      throw error;
    });
  },
});

/** The parts of the suite that need a kubelet. Each gets a new Kubernetes. */
export const labParts: Record<string, Part> = {
  'chart manual': inNamespace(checkManual),
  'chart backups': inNamespace(checkBackups),
  'chart requests': inNamespace(checkRequests),
  'chart installs': inNamespace(checkInstalls, unusualNetwork),
  'chart upgrades': { ...inNamespace(checkUpgrades), needsFormerImage: true },
  'chart adoption': inNamespace(checkAdoption),
  scenario: inNamespace(checkUnderApiServer),
  kubeadm: { run: checkKubeadm },
};
