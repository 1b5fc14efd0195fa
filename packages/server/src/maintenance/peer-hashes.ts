import { type Logger, messageOf } from '@quorate/base';
import { fetchPeerHash, type PeerClient, type PeerHashResponse } from '@quorate/rafthttp';
import { type Cluster, memberIdText } from '@quorate/state-machine';

/** The response of another member to a request for its hash. */
export type PeerHashResult = PeerHashResponse & { readonly id: bigint; readonly urls: readonly string[] };

export interface PeerHashDeps {
  readonly logger: Logger;
  readonly peerClient: Pick<PeerClient, 'hashKeys'>;
  readonly cluster: Pick<Cluster, 'members'>;
  readonly memberId: bigint;
  readonly clusterId: bigint;
}

/** Reads the hash of the keys at a revision from all other members, in parallel. */
export function fetchPeerHashes(
  { logger, peerClient, cluster, memberId, clusterId }: PeerHashDeps,
  revision: number,
  timeoutMs: number,
): Promise<readonly PeerHashResult[]> {
  const request = (url: string) => peerClient.hashKeys(url, revision, clusterId, timeoutMs);
  const warn = (url: string, error: unknown) =>
    logger.warn('failed hash kv request', {
      'local-member-id': memberIdText(memberId),
      'requested-revision': revision,
      'remote-peer-endpoint': url,
      error: messageOf(error),
    });
  const others = cluster.members.filter(({ id, peerUrls }) => id !== memberId && peerUrls.length > 0);
  return Promise.all(
    others.map(async ({ id, peerUrls: urls }) => ({ id, urls, ...(await fetchPeerHash(urls, request, warn)) })),
  );
}
