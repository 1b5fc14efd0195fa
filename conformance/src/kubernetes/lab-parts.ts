import { checkBackups } from './chart-backups.ts';
import { checkInstalls } from './chart-installs.ts';
import { checkManual } from './chart-manual.ts';
import { checkAdoption, checkUpgrades } from './chart-upgrades.ts';
import type { Namespace } from './namespace.ts';
import { checkUnderApiServer } from './scenario.ts';
import { type Network, unusualNetwork, usualNetwork } from './single-node.ts';

export const nodeName = 'quorate-lab-node';

/** The parts of the suite that need a kubelet. Each gets a new Kubernetes. */
export const labParts: Record<string, { network: Network; check: (namespace: Namespace) => Promise<void> }> = {
  'chart manual': { network: usualNetwork, check: checkManual },
  'chart backups': { network: usualNetwork, check: checkBackups },
  'chart installs': { network: unusualNetwork, check: checkInstalls },
  'chart upgrades': { network: usualNetwork, check: checkUpgrades },
  'chart adoption': { network: usualNetwork, check: checkAdoption },
  scenario: { network: usualNetwork, check: checkUnderApiServer },
};
