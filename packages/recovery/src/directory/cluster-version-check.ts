import { clusterVersion } from '@quorate/api/version';
import { CodedError } from '@quorate/base';
import { compareVersions } from '@quorate/state-machine';

/** Returns whether a cluster version or a storage version is too high for this release. */
export const isNewer = (version: string): boolean => compareVersions(version, clusterVersion) > 0;

/** Stops a release that is older than the cluster's version. @throws CodedError member/version-too-high */
export function checkClusterVersion(version: string | undefined): void {
  if (version !== undefined && isNewer(version)) throw versionTooHighError(version);
}

/** The message begins with etcd's words, because operators search for them. */
export function versionTooHighError(version: string, advice?: string): CodedError {
  const finding = `invalid downgrade; server version is lower than determined cluster version: ${clusterVersion} is lower than ${version}`;
  return new CodedError('member/version-too-high', advice === undefined ? finding : `${finding}. ${advice}`);
}
