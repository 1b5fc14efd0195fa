import type { ErrorSymbol } from '@quorate/api';
import { type Clock, delay } from '@quorate/base';
import type { Cluster } from '@quorate/state-machine';

export interface LeaderCallDeps {
  readonly clock: Clock;
  readonly cluster: Cluster;
  readonly replica: { readonly leader: bigint };
}

export interface LeaderCall<Result> {
  readonly timeoutMs: number;
  /** The pause between two attempts. */
  readonly pauseMs: number;
  readonly isLeader: () => boolean;
  readonly runLocally: () => Promise<Result>;
  /** Sends the request to a peer URL of the leader. It is sent again if this rejects or returns `retry`. */
  readonly request: (url: string, timeoutMs: number) => Promise<Result | { readonly kind: 'retry' }>;
}

/**
 * Sends a request to the current leader until it responds or the timeout expires. Uses `runLocally` if this member is
 * the leader.
 */
export async function callLeader<Result extends { readonly kind: string }>(
  { clock, cluster, replica }: LeaderCallDeps,
  { timeoutMs, pauseMs, isLeader, runLocally, request }: LeaderCall<Result>,
): Promise<Result | { readonly kind: 'failed'; readonly symbol: ErrorSymbol }> {
  const endMs = clock.nowMs() + timeoutMs;
  let hasLeader = false;
  while (clock.nowMs() < endMs) {
    if (isLeader()) return runLocally();
    const leader = cluster.member(replica.leader);
    hasLeader = leader !== undefined;
    for (const url of leader?.peerUrls ?? []) {
      const remainingMs = endMs - clock.nowMs();
      if (remainingMs <= 0) break;
      const response = await request(url, remainingMs).catch(() => ({ kind: 'retry' }) as const);
      if (response.kind !== 'retry') return response as Result;
    }
    await delay(clock, pauseMs);
  }
  return { kind: 'failed', symbol: hasLeader ? 'ErrGRPCTimeout' : 'ErrGRPCNoLeader' };
}
