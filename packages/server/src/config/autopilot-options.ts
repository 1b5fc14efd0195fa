import type { AutopilotOptions } from '@quorate/autopilot';
import { makeMemberId, memberIdText } from '@quorate/state-machine';
import { isSecure } from '@quorate/text-formats';
import type { MemberConfig } from './config.ts';

/** Members compare their tokens without showing them, because discovery uses a token as a secret. */
export const clusterTokenDigest = (sha1: (bytes: Uint8Array) => Uint8Array, config: MemberConfig): string =>
  memberIdText(makeMemberId(sha1, [], config.initialClusterToken));

export function autopilotOptions(config: MemberConfig): AutopilotOptions {
  const { electionMs, listenPeerUrls, peerTls, sharesAuthority } = config;
  const common = { electionMs, deadAfterMs: config.autopilot?.deadAfterMs };
  if (!listenPeerUrls.every(isSecure) || peerTls.trustedCaFile === '') return { ...common, peerAccess: 'open' };
  return { ...common, peerAccess: sharesAuthority === true ? 'shared-authority' : 'members' };
}
