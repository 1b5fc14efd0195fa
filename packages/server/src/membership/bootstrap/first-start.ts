import { CodedError } from '@quorate/base';
import { recoverAdvice } from '@quorate/recovery';
import { type Bootstrap, hasServed, type MemberInfo, makeBootstrap, memberIdText } from '@quorate/state-machine';
import { instanceFromText } from '@quorate/storage';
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
  const found = await findRunningCluster(deps, config);
  // A restore can change the ids, but its members keep the flags from which an empty member would found a cluster.
  if (found !== undefined && found.clusterId !== first.clusterId && isRestored(found.instance)) {
    throw new CodedError(
      'bootstrap/restored-cluster',
      `the cluster at ${found.url} was restored with another cluster id, so this member would found a second cluster. To join that cluster, ${recoverAdvice.rejoin(found.url)}`,
    );
  }
  // A member that has started before and has lost its data could vote twice in a term.
  if (hasServed(found?.members.find(({ id }) => id === first.memberId))) {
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

const isRestored = (instance = ''): boolean => instanceFromText(instance)?.origin === 'restored';

/** Returns the cluster of the first other member that responds. */
async function findRunningCluster(deps: FirstStartDeps, config: MemberConfig) {
  const ask = async (url: string) => {
    try {
      // Otherwise members that start together would wait for each other until the timeout.
      return { ...(await deps.peerClient.members(url, bootstrappedCheckMs, { skipsNewMember: true })), url };
    } catch (error) {
      // Usually the other members have not started yet.
      deps.logger.debug('no answer about the cluster', { address: `${url}/members`, error: String(error) });
      return undefined;
    }
  };
  // All are asked at the same time, and the first one in the list that answers decides.
  for (const answer of otherPeerUrls(config).map(ask)) {
    const found = await answer;
    if (found !== undefined) return found;
  }
  return undefined;
}
