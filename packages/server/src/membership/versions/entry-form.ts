import { compareVersions, type MemberInfo } from '@quorate/state-machine';
import { placeholderVersion } from './cluster-version.ts';
import type { VersionTable } from './member-versions.ts';

/**
 * The format of entries that set member attributes or the cluster version
 * (docs/spec/peer-protocol.md#entries-for-older-members). `v2` is a request of the v2 store: 3.4 supports nothing else,
 * 3.7 fails on it up to 3.7.3, and later releases ignore it. `v3` is a normal InternalRaftRequest, supported since 3.5.
 */
export type EntryForm = 'v2' | 'v3';

/**
 * The first release that supports `v3`. 3.7, the first one without `v2`, never runs in a cluster with a member that
 * needs `v2`.
 */
const firstWithV3 = '3.5.0';

/**
 * Returns whether all members support `v3`. A member that is older than the cluster version stops, so there is none.
 */
export function understandsV3(clusterVersion: string | undefined): boolean {
  return clusterVersion !== undefined && compareVersions(clusterVersion, firstWithV3) >= 0;
}

/**
 * Returns the format that every member understands; undefined while that is not known.
 * @param versions the versions of the other members; undefined when they were not read.
 */
export function chooseForm(
  clusterVersion: string | undefined,
  others: readonly MemberInfo[],
  versions: VersionTable | undefined,
): EntryForm | undefined {
  if (understandsV3(clusterVersion) || others.length === 0) return 'v3';
  if (versions === undefined) return undefined;
  let isUnknown = false;
  for (const { id } of others) {
    const server = versions.get(id)?.server;
    if (server === undefined) isUnknown = true;
    else if (compareVersions(server, firstWithV3) < 0) return 'v2';
  }
  if (!isUnknown) return 'v3';
  // A member does not respond. It may be the old one that has kept the cluster at this version.
  return clusterVersion === undefined || clusterVersion === placeholderVersion ? undefined : 'v2';
}

/**
 * Returns the oldest version that a silent member may run. If a new cluster has begun without it, the others have
 * published their attributes as `v3`, unless one of them is old too.
 */
export function oldestVersionOf({ clientUrls }: MemberInfo, clusterVersion: string | undefined): string | undefined {
  const isUndecided = clusterVersion === undefined || clusterVersion === placeholderVersion;
  return isUndecided && clientUrls.length === 0 ? firstWithV3 : clusterVersion;
}
