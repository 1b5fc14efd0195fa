import { createMessage, entriesSize, type Message, MessageType, type RawNode } from '@quorate/raft';
import type { ReplicaDeps } from './contract.ts';

export interface SnapshotRestoreDeps extends Pick<ReplicaDeps<unknown, unknown, never>, 'snapshotter'> {
  readonly node: RawNode;
  readonly isApplying: () => boolean;
}

/**
 * The life of a snapshot from the leader. `queued` is the newest MsgSnap that cannot be saved yet. Raft does not get it
 * earlier, because the `Ready` with the snapshot would wait, and with it all later votes and responses.
 */
type Restore =
  | { readonly kind: 'idle'; queued?: Message | undefined }
  /** Later records of the log follow the snapshot, so the replica takes no `Ready`. */
  | { readonly kind: 'saving'; queued?: Message | undefined }
  /** `backlogBytes` is the size of the entries that have arrived meanwhile. */
  | { readonly kind: 'installing'; queued?: Message | undefined; backlogBytes: number };

/**
 * Keeps a follower in the cluster while a snapshot of the leader replaces its state, which may take minutes. The
 * follower responds to heartbeats and votes, but does not campaign and saves no snapshot of its own.
 */
export class SnapshotRestore {
  private readonly deps: SnapshotRestoreDeps;
  private readonly backlogBytesMax: number;
  private state: Restore = { kind: 'idle' };

  constructor(deps: SnapshotRestoreDeps, backlogBytesMax: number) {
    this.deps = deps;
    this.backlogBytesMax = backlogBytesMax;
  }

  /** Tells whether a snapshot is queued, being saved or being installed. */
  get isActive(): boolean {
    return this.state.kind !== 'idle' || this.state.queued !== undefined;
  }

  get isSaving(): boolean {
    return this.state.kind === 'saving';
  }

  private get mustQueue(): boolean {
    return this.isSaving || this.deps.isApplying() || this.deps.snapshotter.isSaving === true;
  }

  savingStarted(): void {
    this.state = { kind: 'saving', queued: this.state.queued };
  }

  installationStarted(): void {
    this.state = { kind: 'installing', queued: this.state.queued, backlogBytes: 0 };
  }

  installed(): void {
    // The next snapshot may already wait for the end of this installation.
    if (this.state.kind === 'installing') this.state = { kind: 'idle', queued: this.state.queued };
  }

  /** Returns the message that raft gets now in place of a received one; undefined when it gets none. */
  filter(message: Message): Message | undefined {
    if (message.type === MessageType.MsgSnap) return this.filterSnapshot(message);
    const { state } = this;
    if (message.type !== MessageType.MsgApp) return message;
    // These entries follow the queued snapshot. Raft would reject them, and the leader would send the snapshot again.
    if (message.term === state.queued?.term) return undefined;
    if (state.kind !== 'installing') return message;
    if (state.backlogBytes > this.backlogBytesMax) return undefined;
    state.backlogBytes += entriesSize(message.entries);
    return message;
  }

  private filterSnapshot(message: Message): Message {
    const { from, to, term, snapshot } = message;
    const { hardState } = this.deps.node.basicStatus();
    const index = snapshot?.metadata.index ?? 0;
    const isOutdated = term < hardState.term || index <= hardState.commit;
    if (isOutdated || !this.mustQueue) return message;
    const { queued } = this.state;
    if (queued?.term !== term || index > (queued.snapshot?.metadata.index ?? 0)) this.state.queued = message;
    // The heartbeat makes this member a follower of the sender, as the snapshot would.
    return createMessage({ type: MessageType.MsgHeartbeat, from, to, term });
  }

  /** Returns the queued snapshot once it can be saved. */
  takeQueued(): Message | undefined {
    const { queued } = this.state;
    if (queued === undefined || this.mustQueue) return undefined;
    this.state.queued = undefined;
    return queued;
  }
}
