import { compareVersions } from '@quorate/state-machine';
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
