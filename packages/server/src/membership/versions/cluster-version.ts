import { compareVersions, type DowngradeInfo, parseVersion } from '@quorate/state-machine';
import { clusterVersion } from '../../version.ts';
import type { VersionTable } from './member-versions.ts';

/** The new cluster version; undefined to keep the current one, or the reason why it cannot follow a downgrade. */
export type VersionDecision = string | undefined | { readonly problem: string };

/** The version of a new cluster while some of its members have not reported theirs. */
export const placeholderVersion = '3.0.0';

/** Returns whether a cluster version shows that a member runs an older minor version than this member. */
export function isOldVersion(version: string | undefined): boolean {
  return version !== undefined && version !== placeholderVersion && compareVersions(version, clusterVersion) < 0;
}

/**
 * Decides the cluster version, which the leader sets. It is the minor version of the oldest member. It is raised only
 * when every member has responded, and lowered only by an enabled downgrade, by one minor version.
 * @param versions the versions of all members.
 */
export function decideClusterVersion(
  current: string | undefined,
  versions: VersionTable,
  downgrade: DowngradeInfo,
): VersionDecision {
  const oldest = oldestServer(versions);
  if (current === undefined) return oldest ?? placeholderVersion;
  if (oldest === undefined) return undefined;
  if (downgrade.isEnabled) {
    const target = withoutPatch(downgrade.targetVersion);
    if (target === current) return undefined;
    if (previousMinorVersion(current) !== target)
      return { problem: `cannot downgrade from cluster version ${current} to ${target}` };
    if (previousMinorVersion(oldest) !== target)
      return { problem: `cannot downgrade from server version ${oldest} to ${target}` };
    return target;
  }
  const isSameMajor = parseVersion(oldest)?.[0] === parseVersion(current)?.[0];
  return isSameMajor && compareVersions(oldest, current) > 0 ? oldest : undefined;
}

/** Returns whether all members run this minor version. */
export function allMembersRun(versions: VersionTable, target: string): boolean {
  return versions
    .values()
    .every((version) => version !== undefined && withoutPatch(version.server) === withoutPatch(target));
}

/** Returns the lowest minor version, such as `3.6.0`; undefined when a member has not reported its version. */
function oldestServer(versions: VersionTable): string | undefined {
  let oldest: string | undefined;
  for (const version of versions.values()) {
    const server = version === undefined ? undefined : withoutPatch(version.server);
    if (server === undefined) return undefined;
    if (oldest === undefined || compareVersions(server, oldest) < 0) oldest = server;
  }
  return oldest;
}

/** Sets the patch number to 0, as in a cluster version; undefined for an invalid version. */
export function withoutPatch(version: string): string | undefined {
  const parsed = parseVersion(version);
  return parsed === undefined ? undefined : `${parsed[0]}.${parsed[1]}.0`;
}

/** Returns the previous minor version; undefined for an invalid version. */
export function previousMinorVersion(version: string): string | undefined {
  const parsed = parseVersion(version);
  return parsed === undefined ? undefined : `${parsed[0]}.${parsed[1] - 1}.0`;
}
