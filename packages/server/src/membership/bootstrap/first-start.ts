import { CodedError } from '@quorate/base';
import { recoverAdvice } from '@quorate/recovery';
import { type Bootstrap, type MemberInfo, makeBootstrap, memberIdText } from '@quorate/state-machine';
import type { MemberConfig } from '../../config/config.ts';
import { type NewClusterConfig, verifyNewCluster } from '../../config/verify-bootstrap.ts';
import type { FirstStart, FirstStartDeps } from './first-start-contract.ts';
import { joinCluster, otherPeerUrls } from './join-cluster.ts';

/** The timeout for asking one member whether this member is already bootstrapped. */
const bootstrappedCheckMs = 1_000;

/**
 * Determines the identity of this member from the configuration and the running members. Writes nothing to disk.
 * @throws CodedError `bootstrap/...` with etcd's text
 */
export async function prepareFirstStart(deps: FirstStartDeps, config: MemberConfig): Promise<FirstStart> {
  checkInitialCluster(config);
  return config.initialClusterState === 'new' ? startNewCluster(deps, config) : joinCluster(deps, config);
}

/** @throws CodedError config/start if the text of the initial cluster is invalid */
export function checkInitialCluster({ initialClusterProblem, initialClusterReason: reason }: MemberConfig): void {
  if (initialClusterProblem !== '')
    throw new CodedError('config/start', `error setting up initial cluster: ${initialClusterProblem}`, { reason });
}

async function startNewCluster(deps: FirstStartDeps, config: MemberConfig): Promise<FirstStart> {
  const first = await describeNewCluster(deps, config);
  if (await isBootstrapped(deps, config, first.memberId)) {
    deps.logger.warn('this member has run before, but its data directory has no log', {
      'data-dir': config.dataDir,
      advice: recoverAdvice.repair,
    });
    throw new CodedError(
      'bootstrap/already-done',
      `member ${memberIdText(first.memberId)} has already been bootstrapped`,
    );
  }
  return first;
}

/**
 * Returns the identity of this member in the new cluster that the configuration describes.
 * @throws CodedError bootstrap/config, membership/duplicate-id
 */
export async function describeNewCluster(
  deps: Pick<FirstStartDeps, 'clock' | 'logger' | 'sha1' | 'resolver'>,
  config: NewClusterConfig,
): Promise<FirstStart & { readonly bootstrap: Bootstrap }> {
  await verifyNewCluster(deps, config);
  const members = [...config.initialCluster].map(([name, peerUrls]) => ({ name, peerUrls }));
  const bootstrap = makeBootstrap(deps.sha1, members, config.initialClusterToken);
  // The check above makes sure that it exists.
  const own = bootstrap.members.find((member) => member.name === config.name) as MemberInfo;
  const firstPeers = bootstrap.members.filter((member) => member !== own);
  return { memberId: own.id, clusterId: bootstrap.clusterId, bootstrap, firstPeers };
}

/**
 * Returns whether the other members list this member with client URLs. Then it has started before and has lost its
 * data, so it could vote twice in a term.
 */
async function isBootstrapped(deps: FirstStartDeps, config: MemberConfig, id: bigint): Promise<boolean> {
  const ask = async (url: string): Promise<boolean | undefined> => {
    try {
      // Otherwise members that start together would wait for each other until the timeout.
      const { members } = await deps.peerClient.members(url, bootstrappedCheckMs, { skipsNewMember: true });
      return members.some((member) => member.id === id && member.clientUrls.length > 0);
    } catch (error) {
      // Usually the other members have not started yet.
      deps.logger.debug('no answer about the cluster', { address: `${url}/members`, error: String(error) });
      return undefined;
    }
  };
  // All are asked at the same time, and the first one in the list that answers decides.
  for (const answer of otherPeerUrls(config).map(ask)) {
    const isListed = await answer;
    if (isListed !== undefined) return isListed;
  }
  return false;
}
