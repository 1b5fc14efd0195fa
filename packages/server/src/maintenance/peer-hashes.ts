import { hasCode, type Logger, messageOf } from '@quorate/base';
import { type PeerClient, type PeerHash, storeErrorText } from '@quorate/rafthttp';
import { type Cluster, type MemberInfo, memberIdText } from '@quorate/state-machine';

/** The response of another member to a request for its hash. */
export interface PeerHashResult {
  readonly id: bigint;
  readonly urls: readonly string[];
  readonly hash: PeerHash | undefined;
  /** Tells whether the hash was received, or why not. */
  readonly reason: 'received' | 'behind' | 'compacted' | 'other-cluster' | 'unreachable';
}

export interface PeerHashDeps {
  readonly logger: Logger;
  readonly peerClient: Pick<PeerClient, 'hashKeys'>;
  readonly cluster: Pick<Cluster, 'members'>;
  readonly memberId: bigint;
  readonly clusterId: bigint;
}

/**
 * Reads the hash of the keys at a revision from all other members: all members in parallel, the URLs of one member one
 * after the other.
 */
export function fetchPeerHashes(
  deps: PeerHashDeps,
  revision: number,
  timeoutMs: number,
): Promise<readonly PeerHashResult[]> {
  const others = deps.cluster.members.filter(({ id, peerUrls }) => id !== deps.memberId && peerUrls.length > 0);
  return Promise.all(others.map((member) => fetchPeerHash(deps, member, revision, timeoutMs)));
}

async function fetchPeerHash(
  { logger, peerClient, memberId, clusterId }: PeerHashDeps,
  { id, peerUrls: urls }: MemberInfo,
  revision: number,
  timeoutMs: number,
): Promise<PeerHashResult> {
  let reason: PeerHashResult['reason'] = 'unreachable';
  for (const url of urls) {
    try {
      return { id, urls, hash: await peerClient.hashKeys(url, revision, clusterId, timeoutMs), reason: 'received' };
    } catch (error) {
      reason = reasonOf(error);
      logger.warn('failed hash kv request', {
        'local-member-id': memberIdText(memberId),
        'requested-revision': revision,
        'remote-peer-endpoint': url,
        error: messageOf(error),
      });
    }
  }
  return { id, urls, hash: undefined, reason };
}

/** Another member's error is recognized by its text, because etcd sends no code. */
function reasonOf(error: unknown): PeerHashResult['reason'] {
  if (!hasCode(error, 'peer/refused')) return 'unreachable';
  const { message } = error as Error;
  if (message.includes(storeErrorText('ErrGRPCFutureRev'))) return 'behind';
  if (message.includes(storeErrorText('ErrGRPCCompacted'))) return 'compacted';
  return message.includes('cluster ID mismatch') ? 'other-cluster' : 'unreachable';
}
