import { type Signal, signal } from '@preact/signals';
import type { ByteString } from '../../gateway/bytes.ts';
import type { Gateway } from '../../gateway/gateway.ts';
import { type KeyValue, readKey } from '../../gateway/keys.ts';
import { type KeyChange, watch } from '../../gateway/watch.ts';
import { keepNewest } from '../session/newest.ts';

/** A change of a key with the value that it replaced. */
export interface Version {
  readonly type: KeyChange['type'];
  readonly revision: number;
  readonly value: ByteString;
  readonly lease: string;
  /** Undefined if the key did not exist, or if that value is compacted. */
  readonly previous: ByteString | undefined;
}

export interface HistoryState {
  /** The newest version comes first. */
  readonly versions: readonly Version[];
  /** The oldest revision that the cluster still has; 0 if it has all. */
  readonly oldestRevision: number;
  /** Whether older versions were dropped. */
  readonly isTruncated?: boolean;
  readonly isLoading: boolean;
  /** The watch has lost its connection, so new versions may be missing. */
  readonly isInterrupted?: boolean;
  readonly error?: unknown;
}

/**
 * The versions of a key since the last compaction, and each new one. The cluster has no request for the history of a
 * key, but a watch from an old revision sends it.
 */
export class KeyHistory {
  readonly state: Signal<HistoryState> = signal({ versions: [], oldestRevision: 0, isLoading: true });
  private readonly gateway: Gateway;
  private readonly key: ByteString;

  constructor(gateway: Gateway, key: ByteString) {
    this.gateway = gateway;
    this.key = key;
  }

  /** Reads and follows the versions. After an error, a further call continues. */
  async run(signal: AbortSignal): Promise<void> {
    try {
      const { keyValue } = await readKey(this.gateway, this.key, 0, signal);
      const current = keyValue?.modRevision ?? 0;
      await watch(this.gateway, this.key, {
        single: true,
        startRevision: 1,
        requiresLeader: false,
        signal,
        onOpen: () => this.update({ isLoading: this.newestRevision < current, isInterrupted: false, error: undefined }),
        onInterrupted: () => this.update({ isInterrupted: true }),
        onChanges: (changes) => this.add(changes, current),
        onCompacted: (revision) => this.addOldest(revision, signal),
      });
    } catch (error) {
      if (!signal.aborted) this.update({ isLoading: false, error });
    }
  }

  private get newestRevision(): number {
    return this.state.value.versions[0]?.revision ?? 0;
  }

  private update(change: Partial<HistoryState>): void {
    this.state.value = { ...this.state.value, ...change };
  }

  private add(changes: readonly KeyChange[], current: number): void {
    const versions = [...this.state.value.versions];
    for (const { type, current: keyValue } of changes) {
      // The oldest version is also read on its own.
      if (keyValue.modRevision <= (versions[0]?.revision ?? 0)) continue;
      const before = versions[0];
      const previous = before?.type === 'put' ? before.value : undefined;
      versions.unshift({ ...versionOf(keyValue), type, previous });
    }
    const kept = keepNewest(versions, ({ value }) => value.length);
    if (kept.length < versions.length) this.update({ isTruncated: true });
    this.update({ versions: kept, isLoading: (versions[0]?.revision ?? 0) < current });
  }

  /** A compaction keeps the version that was current then, but a watch does not send it. */
  private async addOldest(oldestRevision: number, signal: AbortSignal): Promise<void> {
    this.update({ oldestRevision });
    const { keyValue } = await readKey(this.gateway, this.key, oldestRevision, signal);
    if (keyValue !== undefined) this.update({ versions: [versionOf(keyValue)] });
  }
}

function versionOf({ modRevision, value, lease }: KeyValue): Version {
  return { type: 'put', revision: modRevision, value, lease, previous: undefined };
}
