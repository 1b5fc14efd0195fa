import { CodedError, messageOf } from '@quorate/base';
import {
  compareVersions,
  type MemberInfo,
  memberIdText,
  membershipRefusals,
  parseVersion,
  sortedUrls,
} from '@quorate/state-machine';
import { instanceFromText } from '@quorate/storage';
import type { MemberConfig } from '../../config/config.ts';
import { requestTimeoutMs } from '../../config/request-timeout.ts';
import { UrlMatcher } from '../../config/url-match.ts';
import { verifyJoin } from '../../config/verify-bootstrap.ts';
import { etcdVersion } from '../../version.ts';
import { pollVersions } from '../versions/member-versions.ts';
import type { FirstStart, FirstStartDeps } from './first-start-contract.ts';

/** The timeout for reading the cluster's members from one member. */
const membersTimeoutMs = 10_000;
const minimumClusterVersion = '3.0.0';

interface ExistingCluster {
  readonly clusterId: bigint;
  readonly members: readonly MemberInfo[];
  readonly instance?: string | undefined;
}

/**
 * Determines the identity of this member in a running cluster, to which it was added before.
 * @throws CodedError `bootstrap/config`, `bootstrap/no-cluster`, `bootstrap/no-match`, `bootstrap/incompatible`,
 * `membership/too-many-learners`
 */
export async function joinCluster(deps: FirstStartDeps, config: MemberConfig): Promise<FirstStart> {
  verifyJoin(config);
  const existing = await fetchCluster(deps, config);
  const memberId = await findOwnId(deps, config, existing);
  const firstPeers = existing.members.filter((member) => member.id !== memberId);
  await checkVersions(deps, config, firstPeers);
  if (existing.members.filter((member) => member.isLearner).length > config.learnersMax) {
    throw new CodedError('membership/too-many-learners', membershipRefusals['membership/too-many-learners']);
  }
  const first = { memberId, clusterId: existing.clusterId, bootstrap: undefined, firstPeers };
  const instance = instanceFromText(existing.instance ?? '');
  return instance?.id === undefined ? first : { ...first, instance };
}

/** Returns the cluster as the first member that responds describes it. */
async function fetchCluster(deps: FirstStartDeps, config: MemberConfig): Promise<ExistingCluster> {
  const unfetched = (why: string) =>
    new CodedError('bootstrap/no-cluster', `cannot fetch cluster info from peer urls: ${why}`);
  for (const url of otherPeerUrls(config)) {
    let existing: ExistingCluster;
    try {
      existing = await deps.peerClient.members(url, membersTimeoutMs);
    } catch (error) {
      deps.logger.warn('failed to get cluster response', { address: `${url}/members`, error: messageOf(error) });
      continue;
    }
    if (existing.members.length > 0) return existing;
    throw unfetched('failed to get raft cluster member(s) from the given URLs');
  }
  throw unfetched('could not retrieve cluster information from the given URLs');
}

/**
 * Returns the id of this member in the cluster. The peer URLs of each of the cluster's members must match a member in
 * the configuration.
 */
async function findOwnId(deps: FirstStartDeps, config: MemberConfig, existing: ExistingCluster): Promise<bigint> {
  const invalid = (why: string) =>
    new CodedError('bootstrap/no-match', `error validating peerURLs ${describe(existing)}: ${why}`);
  if (existing.members.length !== config.initialCluster.size) throw invalid('member count is unequal');
  const matcher = new UrlMatcher(deps);
  let ownId: bigint | undefined;
  for (const member of existing.members) {
    let name: string | undefined;
    let detail = '';
    for (const [candidate, urls] of config.initialCluster) {
      const match = await matcher.match(member.peerUrls, urls);
      if (match.isEqual) {
        name = candidate;
        break;
      }
      detail = match.detail;
    }
    if (name === undefined) throw invalid(noMatch(member, detail));
    if (name === config.name) ownId = member.id;
  }
  if (ownId === undefined) throw invalid(`no member has the peer URLs of ${config.name}`);
  return ownId;
}

function noMatch({ id, peerUrls }: MemberInfo, detail: string): string {
  const member = `(${memberIdText(id)}, [${peerUrls.join(' ')}])`;
  return `PeerURLs: no match found for existing member ${member}, last resolver error (${detail})`;
}

/**
 * Checks that this release is compatible with the cluster. At least one member must report the cluster version, and no
 * reported version may be too high or conflict with a downgrade.
 */
async function checkVersions(deps: FirstStartDeps, config: MemberConfig, others: readonly MemberInfo[]): Promise<void> {
  const timeoutMs = requestTimeoutMs(config);
  const table = await pollVersions(deps, others, timeoutMs);
  const { lowest, highest } = allowedVersions(await isDowngrading(deps, others, timeoutMs));
  let isKnown = false;
  for (const [id, version] of table) {
    const cluster = version?.cluster;
    if (cluster === undefined || parseVersion(cluster) === undefined) continue;
    isKnown = true;
    if (compareVersions(cluster, lowest) >= 0 && compareVersions(cluster, highest) <= 0) continue;
    deps.logger.warn('cluster version of remote member is not compatible', {
      'remote-member-id': memberIdText(id),
      'remote-member-cluster-version': cluster,
      'minimum-cluster-version-supported': lowest,
      'maximum-cluster-version-supported': highest,
    });
    throw incompatible();
  }
  if (!isKnown) throw incompatible();
}

const incompatible = () => new CodedError('bootstrap/incompatible', 'incompatible with current running cluster');

function allowedVersions(isDowngrading: boolean): { readonly lowest: string; readonly highest: string } {
  const [major, minor] = parseVersion(etcdVersion) as readonly [number, number, number];
  if (!isDowngrading) return { lowest: minimumClusterVersion, highest: `${major}.${minor}.0` };
  const oneAbove = `${major}.${minor + 1}.0`;
  return { lowest: oneAbove, highest: oneAbove };
}

/**
 * The first response decides, because it is valid for the whole cluster. Without any response there is no downgrade.
 */
async function isDowngrading(deps: FirstStartDeps, others: readonly MemberInfo[], timeoutMs: number): Promise<boolean> {
  for (const member of others) {
    for (const url of member.peerUrls) {
      try {
        return await deps.peerClient.isDowngradeEnabled(url, timeoutMs);
      } catch (error) {
        const fields = { 'remote-member-id': memberIdText(member.id), error: String(error) };
        deps.logger.warn('failed to get downgrade enabled status', fields);
      }
    }
  }
  return false;
}

/** Formats a cluster as etcd prints it. */
function describe({ clusterId, members }: ExistingCluster): string {
  const texts = members.map(
    ({ id, peerUrls, isLearner, name, clientUrls }) =>
      `&{ID:${memberIdText(id)} RaftAttributes:{PeerURLs:[${peerUrls.join(' ')}] IsLearner:${isLearner}} ` +
      `Attributes:{Name:${name} ClientURLs:[${clientUrls.join(' ')}]}}`,
  );
  return `{ClusterID:${memberIdText(clusterId)} Members:[${texts.join(' ')}] RemovedMemberIDs:[]}`;
}

/** Returns the sorted peer URLs of all configured members except this one. */
export function otherPeerUrls(config: MemberConfig): string[] {
  const listed = [...config.initialCluster].flatMap(([name, urls]) => (name === config.name ? [] : urls));
  return sortedUrls([...listed, ...(config.autopilot?.joinUrls ?? [])]);
}
