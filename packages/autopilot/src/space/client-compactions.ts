import { latin1ToBytes } from '@quorate/base';
import type { MvccStore } from '@quorate/state-machine';
import { retentionMs } from './decide-compaction.ts';

/**
 * Kubernetes writes this key before each of its compactions, and for the first time one interval before the first
 * compaction.
 */
const kubernetesKey = latin1ToBytes('compact_rev_key');

/** Finds out whether a client compacts by itself. Each sign of such a client counts for the retention. */
export class ClientCompactions {
  private signMs = Number.NEGATIVE_INFINITY;
  private store: MvccStore | undefined;
  private seen = { requests: 0, compactRevision: 0, keyRevision: 0 };

  isActive(nowMs: number): boolean {
    return nowMs - this.signMs < retentionMs;
  }

  observe(store: MvccStore, nowMs: number): void {
    const { seen } = this;
    const { clientCompactions: requests, compactRevision } = store;
    const id = store.liveId(kubernetesKey, 0, kubernetesKey.length);
    const keyRevision = id === 0 ? 0 : store.index.main(id);
    // The database does not tell who has requested a compaction from before a start or a snapshot, so it may have been
    // a client.
    const hasCompacted =
      store === this.store ? requests > seen.requests : requests > 0 || compactRevision > seen.compactRevision;
    if (hasCompacted || keyRevision > seen.keyRevision) this.signMs = nowMs;
    this.store = store;
    this.seen = { requests, compactRevision, keyRevision };
  }
}
