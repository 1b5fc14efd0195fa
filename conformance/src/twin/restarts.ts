import { waitUntil } from '@quorate/harness';
import type { ClusterMember } from '../support/cluster-member.ts';

const START_TIMEOUT_MS = 60_000;

function responds({ peerPort }: ClusterMember): Promise<boolean> {
  const signal = AbortSignal.timeout(START_TIMEOUT_MS);
  return fetch(`http://127.0.0.1:${peerPort}/version`, { signal }).then(
    (response) => response.text().then(() => true),
    () => false,
  );
}

/**
 * Gives the killed members of all clusters the same time down. A process of Node.js needs about half a second of
 * processor time to start, and here up to eight of them share one machine. That would hide all other differences.
 */
export class Restarts {
  /** For each restart of etcd, the time for which it has waited. */
  readonly waitsMs: number[] = [];
  private readonly slow = new Set<ClusterMember>();

  /** Notes that a member is down, and returns the function that starts it. */
  plan(member: ClusterMember): () => Promise<void> {
    if (member.kind !== 'quorate') return () => this.startAfterSlow(member);
    this.slow.add(member);
    return async () => {
      member.start();
      const hasStarted = async () => !member.isRunning || (await responds(member));
      await waitUntil(`${member.name} to start`, START_TIMEOUT_MS, hasStarted).finally(() => this.slow.delete(member));
    };
  }

  private async startAfterSlow(member: ClusterMember): Promise<void> {
    const startMs = performance.now();
    await waitUntil('the starts of Quorate', START_TIMEOUT_MS, () => this.slow.size === 0);
    this.waitsMs.push(performance.now() - startMs);
    member.start();
  }
}
