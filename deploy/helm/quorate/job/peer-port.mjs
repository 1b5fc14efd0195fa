// Kubernetes accepts a NetworkPolicy even if the network of the cluster ignores it.

/**
 * Returns the reason to wait while this pod, which the policy does not admit, gets a response from a peer port.
 * @param {string} peerUrl
 */
export async function checkPeerPortIsClosed(peerUrl) {
  const response = await fetch(`${peerUrl}/version`, { signal: AbortSignal.timeout(5_000) }).catch(() => undefined);
  await response?.body?.cancel();
  if (response?.ok !== true) return undefined;
  return (
    `${peerUrl} admits other pods than the members, so these pods can bypass all users and roles. Use a network plugin ` +
    'that enforces NetworkPolicies, or a release with TLS. To leave the port open, set networkPolicy.enabled=false.'
  );
}
