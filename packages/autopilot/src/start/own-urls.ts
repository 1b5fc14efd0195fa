import type { MemberInfo } from '@quorate/api';
import { memberAt } from '@quorate/recovery';

/** The URLs that may be those of this process. */
export interface UrlSources {
  /** This process has answered its own request at these URLs. */
  readonly answered: readonly string[];
  readonly advertised: readonly string[];
  /**
   * The URLs of its name in `--initial-cluster`, unless another process answers there. They may have another spelling.
   */
  readonly initial: readonly string[];
  /** It has asked the leader for these URLs before. */
  readonly requested: readonly string[];
}

/**
 * Returns the peer URLs under which the cluster knows this process. After `member update` the flags may have the old
 * ones.
 */
export function findOwnUrls(name: string, sources: UrlSources, members: readonly MemberInfo[]): readonly string[] {
  const { answered, advertised, initial, requested } = sources;
  // An outdated DNS record of another member may lead here too.
  const reached = memberAt(
    members.filter((member) => member.name === name),
    answered,
  );
  if (reached !== undefined) return reached.peerUrls;
  if (requested.some((url) => answered.includes(url))) return requested;
  // A machine may not reach its own address.
  return (memberAt(members, advertised) ?? memberAt(members, initial))?.peerUrls ?? advertised;
}
