import { silentLogger } from '@quorate/base';
import { movedMemberAdvice } from '@quorate/text-formats';
import { hasAnyPort } from '../config/any-port.ts';
import type { MemberConfig } from '../config/config.ts';
import { UrlMatcher, type UrlMatcherDeps } from '../config/url-match.ts';

/** Returns the peer URLs that the member list should have, or none if the member has no fixed peer port. */
export function fixedPeerUrls({ listenPeerUrls, advertisePeerUrls }: MemberConfig): string[] {
  const isFixed = listenPeerUrls.length > 0 && !advertisePeerUrls.some(hasAnyPort);
  return isFixed ? advertisePeerUrls.map(({ href }) => href) : [];
}

/** A member at a new address seems to work, because it connects to the others. But they cannot send it requests. */
export async function warnIfMoved(
  deps: UrlMatcherDeps,
  config: MemberConfig,
  { id, peerUrls }: { readonly id: bigint; readonly peerUrls: readonly string[] },
): Promise<void> {
  const advertised = fixedPeerUrls(config);
  if (advertised.length === 0) return;
  const matcher = new UrlMatcher({ ...deps, logger: silentLogger }, 0);
  // The member list may have a URL that the flags would not accept.
  if ((await matcher.match(peerUrls, advertised).catch(() => undefined))?.isEqual === true) return;
  deps.logger.warn('the member list has other peer URLs than this member advertises', {
    'listed-peer-urls': peerUrls,
    'advertised-peer-urls': advertised,
    advice: movedMemberAdvice(id, advertised),
  });
}
