import { hasCode } from '@quorate/base';
import type { PeerHash } from '../peer-client.ts';
import { storeErrorText } from '../protocol/error-text.ts';

/** The hash of another member, or the reason why it has sent none. */
export interface PeerHashResponse {
  readonly hash: PeerHash | undefined;
  readonly reason: 'received' | 'behind' | 'compacted' | 'other-cluster' | 'unreachable';
}

/**
 * Requests the hash of a member's keys at its URLs, one after the other, until the member responds.
 * @param onError receives the error of each failed request
 */
export async function fetchPeerHash(
  urls: readonly string[],
  request: (url: string) => Promise<PeerHash>,
  onError?: (url: string, error: unknown) => void,
): Promise<PeerHashResponse> {
  let reason: PeerHashResponse['reason'] = 'unreachable';
  for (const url of urls) {
    try {
      return { reason: 'received', hash: await request(url) };
    } catch (error) {
      onError?.(url, error);
      reason = reasonOf(error);
      if (reason === 'behind') break;
    }
  }
  return { reason, hash: undefined };
}

/** Recognizes the error of another member by its text, because etcd sends no code. */
function reasonOf(error: unknown): PeerHashResponse['reason'] {
  if (!hasCode(error, 'peer/refused')) return 'unreachable';
  const { message } = error as Error;
  if (message.includes(storeErrorText('ErrGRPCFutureRev'))) return 'behind';
  if (message.includes(storeErrorText('ErrGRPCCompacted'))) return 'compacted';
  return message.includes('cluster ID mismatch') ? 'other-cluster' : 'unreachable';
}
