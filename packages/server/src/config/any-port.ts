import type { MemberUrl } from '@quorate/text-formats';

/** Tells whether the system chooses the port of a URL. */
export const hasAnyPort = ({ scheme, port }: MemberUrl): boolean => port === 0 && scheme.startsWith('http');

/** Returns the peer URLs that the member list should have, or none if the member has no fixed peer port. */
export function fixedPeerUrls(
  config: Readonly<Record<'listenPeerUrls' | 'advertisePeerUrls', readonly MemberUrl[]>>,
): string[] {
  const { listenPeerUrls, advertisePeerUrls } = config;
  const isFixed = listenPeerUrls.length > 0 && !advertisePeerUrls.some(hasAnyPort);
  return isFixed ? advertisePeerUrls.map(({ href }) => href) : [];
}
