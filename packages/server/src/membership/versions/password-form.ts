import { compareVersions, type MemberInfo } from '@quorate/state-machine';
import { placeholderVersion } from './cluster-version.ts';

/**
 * The format of passwords in the log. Since 3.5 it is a hash. Older members support only plain text and treat a hash as
 * an empty password. The format is unknown while some members have not reported their version.
 */
export type PasswordForm = 'hashed' | 'plain' | 'unknown';

const firstWithHashes = '3.5.0';

export function passwordFormOf(clusterVersion: string | undefined, isSingleMember: boolean): PasswordForm {
  if (isSingleMember) return 'hashed';
  if (clusterVersion === undefined || clusterVersion === placeholderVersion) return 'unknown';
  return compareVersions(clusterVersion, firstWithHashes) >= 0 ? 'hashed' : 'plain';
}

/**
 * Finds the format by the versions of the other members, while the cluster has no version. A member that has never run
 * does not count, as `oldestVersionOf` explains.
 */
export function passwordFormFor(
  versions: ReadonlyMap<Pick<MemberInfo, 'name' | 'clientUrls'>, string | undefined>,
): 'hashed' | 'plain' | { readonly missingName: string } {
  const all = [...versions];
  if (all.some(([, version]) => version !== undefined && compareVersions(version, firstWithHashes) < 0)) return 'plain';
  const missing = all.find(([{ clientUrls }, version]) => version === undefined && clientUrls.length > 0);
  return missing === undefined ? 'hashed' : { missingName: missing[0].name };
}
