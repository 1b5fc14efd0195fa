import type { ErrorSymbol } from '@quorate/api';
import { type Clock, delay } from '@quorate/base';
import type { Cluster } from '@quorate/state-machine';

export const retry = { kind: 'retry' } as const;
type Retry = typeof retry;

export interface LeaderCallDeps {
  readonly clock: Clock;
  readonly cluster: Cluster;
  readonly replica: { readonly leader: bigint; readonly roleListeners: Set<() => void> };
}

export interface LeaderCall<Result> {
  readonly timeoutMs: number;
  /** The pause between two attempts. */
  readonly pauseMs: number;
  readonly isLeader: () => boolean;
  readonly runLocally: () => Promise<Result | Retry>;
  /** Sends the request to a peer URL of the leader. It is sent again if this rejects or returns `retry`. */
  readonly request: (url: string, timeoutMs: number) => Promise<Result | Retry>;
}

/**
 * Sends a request to the current leader until it responds or the timeout expires. Uses `runLocally` if this member is
 * the leader.
 */
export async function callLeader<Result extends { readonly kind: string }>(
  deps: LeaderCallDeps,
  { timeoutMs, pauseMs, isLeader, runLocally, request }: LeaderCall<Result>,
): Promise<Result | { readonly kind: 'failed'; readonly symbol: ErrorSymbol }> {
  const { clock, cluster, replica } = deps;
  const endMs = clock.nowMs() + timeoutMs;
  let hasLeader = false;
  while (clock.nowMs() < endMs) {
    const result = isLeader() ? await runLocally() : retry;
    if (result.kind !== 'retry') return result as Result;
    const leader = cluster.member(replica.leader);
    hasLeader = leader !== undefined;
    for (const url of leader?.peerUrls ?? []) {
      const remainingMs = endMs - clock.nowMs();
      if (remainingMs <= 0 || isLeader() || replica.leader !== leader?.id) break;
      const response = await unlessReplaced(deps, request(url, remainingMs), remainingMs);
      if (response.kind !== 'retry') return response as Result;
    }
    await delay(clock, pauseMs);
  }
  return { kind: 'failed', symbol: hasLeader ? 'ErrGRPCTimeout' : 'ErrGRPCNoLeader' };
}

/** Waits for the response of the leader until this member knows another leader. A frozen leader never responds. */
function unlessReplaced<Result>(
  { clock, replica }: LeaderCallDeps,
  response: Promise<Result>,
  timeoutMs: number,
): Promise<Result | Retry> {
  const { leader, roleListeners } = replica;
  return new Promise((resolve) => {
    const check = () => {
      if (replica.leader !== leader && replica.leader !== 0n) end(retry);
    };
    const end = (result: Result | Retry) => {
      timer.cancel();
      roleListeners.delete(check);
      resolve(result);
    };
    const timer = clock.setTimer(timeoutMs, () => end(retry));
    roleListeners.add(check);
    response.then(end, () => end(retry));
  });
}
