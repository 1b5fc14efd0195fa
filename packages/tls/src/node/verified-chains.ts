import type { X509Certificate } from 'node:crypto';

export const verifiedChainsMax = 1024;

/**
 * Remembers the intermediate certificates that clients have sent. A resumed session has only the client's own
 * certificate, and the server checks the whole chain again.
 */
export class VerifiedChains {
  private readonly chains = new Map<string, readonly X509Certificate[]>();
  private readonly invalidateSessions: () => void;

  /** @param invalidateSessions is called when the chains are forgotten, so that the clients send them again */
  constructor(invalidateSessions: () => void) {
    this.invalidateSessions = invalidateSessions;
  }

  add(chain: readonly X509Certificate[]): void {
    const [certificate, ...others] = chain;
    if (certificate === undefined || others.length === 0) return;
    if (this.chains.size >= verifiedChainsMax && !this.chains.has(certificate.fingerprint256)) {
      this.chains.clear();
      this.invalidateSessions();
    }
    this.chains.set(certificate.fingerprint256, chain);
  }

  chainOf(certificate: X509Certificate): readonly X509Certificate[] {
    return this.chains.get(certificate.fingerprint256) ?? [certificate];
  }
}
