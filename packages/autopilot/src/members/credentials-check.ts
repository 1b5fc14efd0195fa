import type { AutopilotDeps, AutopilotOptions, PilotedMember } from '../contract.ts';
import { needsJoinToken } from './credentials.ts';

interface CredentialsCheckDeps extends Pick<AutopilotDeps, 'joinToken' | 'logger' | 'metrics'> {
  readonly member: Pick<PilotedMember, 'isAuthEnabled'>;
}

/**
 * Returns a step that reports when peer certificates stop being credentials. That happens when a client enables
 * authentication, and would otherwise show only when a member needs to be replaced.
 */
export function credentialsCheck(deps: CredentialsCheckDeps, { peerAccess }: AutopilotOptions): () => void {
  const gauge = deps.metrics.gauge(
    'quorate_autopilot_needs_join_token',
    '1 if the autopilot cannot add or replace members, because authentication is on, clients and peers share a CA, and the member has no join token.',
  );
  let wasNeeded = false;
  return () => {
    const isNeeded = needsJoinToken(deps, { peerAccess, isAuthEnabled: deps.member.isAuthEnabled() });
    gauge.set(Number(isNeeded));
    if (isNeeded && !wasNeeded)
      deps.logger.warn('autopilot cannot add or replace members', {
        reason: 'authentication is enabled, and the certificates of clients are valid for peers',
        advice: 'Give all members the same --join-token-file, or name the peers in --peer-cert-allowed-cn.',
      });
    wasNeeded = isNeeded;
  };
}
