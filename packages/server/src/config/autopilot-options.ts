import type { AutopilotOptions } from '@quorate/autopilot';
import { makeMemberId, memberIdText } from '@quorate/state-machine';
import { isSecure } from '@quorate/text-formats';
import type { MemberConfig } from './config.ts';

/** Members compare their tokens without showing them, because discovery uses a token as a secret. */
export const clusterTokenDigest = (sha1: (bytes: Uint8Array) => Uint8Array, config: MemberConfig): string =>
  memberIdText(makeMemberId(sha1, [], config.initialClusterToken));

export function autopilotOptions({ electionMs, listenPeerUrls, peerTls, clientTls }: MemberConfig): AutopilotOptions {
  // Without a file of authorities, every public certificate would be enough.
  if (!listenPeerUrls.every(isSecure) || peerTls.trustedCaFile === '') return { electionMs, peerAccess: 'open' };
  const namesPeers = peerTls.allowedCommonNames.length + peerTls.allowedHostnames.length > 0;
  const isShared = peerTls.trustedCaFile === clientTls.trustedCaFile && !namesPeers;
  return { electionMs, peerAccess: isShared ? 'shared-authority' : 'members' };
}
