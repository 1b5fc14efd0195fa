import { createMessage, entriesSize, type Message, MessageType, type RawNode } from '@quorate/raft';
import type { ApplyQueue } from './apply-queue.ts';
import type { ReplicaDeps } from './contract.ts';

export interface SnapshotRestoreDeps extends Pick<ReplicaDeps<unknown, unknown, never>, 'snapshotter'> {
  readonly node: RawNode;
  readonly applying: Pick<ApplyQueue<unknown>, 'isBusy' | 'isInstalling'>;
}

/**
 * Keeps a follower in the cluster while a snapshot of the leader replaces its state, which may take minutes. The
 * follower responds to heartbeats and votes, but does not campaign.
 */
export class SnapshotRestore {
  private readonly deps: SnapshotRestoreDeps;
  private readonly backlogBytesMax: number;
  private isSaving = false;
  /** The size of the entries that have arrived during the installation of the last snapshot. */
  private backlogBytes = 0;
  /**
   * The newest MsgSnap that cannot be saved yet. Raft does not get it earlier, because the `Ready` with the snapshot
   * would wait, and with it all later votes and responses.
   */
  private queued: Message | undefined;

  constructor(deps: SnapshotRestoreDeps, backlogBytesMax: number) {
    this.deps = deps;
    this.backlogBytesMax = backlogBytesMax;
  }

  /** Tells whether a snapshot is queued, being saved or being installed. */
  get isActive(): boolean {
    return this.queued !== undefined || this.isSaving || this.deps.applying.isInstalling;
  }

  private get mustQueue(): boolean {
    const { applying, snapshotter } = this.deps;
    return this.isSaving || applying.isBusy || snapshotter.isSaving === true;
  }

  savingStarted(): void {
    this.isSaving = true;
  }

  installationStarted(): void {
    this.isSaving = false;
    this.backlogBytes = 0;
  }

  /** Lets the lease of a silent leader expire, so that this member can vote for another one. */
  tick(): void {
    const { node } = this.deps;
    node.tickQuiesced();
    const { electionElapsed, electionTimeout } = node.inspect();
    if (electionElapsed >= electionTimeout) node.forgetLeader();
  }

  /** Returns the message that raft gets now in place of a received one; undefined when it gets none. */
  filter(message: Message): Message | undefined {
    if (message.type === MessageType.MsgSnap) return this.filterSnapshot(message);
    if (!this.isActive) return message;
    if (message.type === MessageType.MsgTimeoutNow) return undefined;
    if (message.type !== MessageType.MsgApp) return message;
    // These entries follow the queued snapshot. Raft would reject them, and the leader would send the snapshot again.
    if (message.term === this.queued?.term) return undefined;
    if (!this.deps.applying.isInstalling) return message;
    if (this.backlogBytes > this.backlogBytesMax) return undefined;
    this.backlogBytes += entriesSize(message.entries);
    return message;
  }

  private filterSnapshot(message: Message): Message {
    const { from, to, term, snapshot } = message;
    const { hardState } = this.deps.node.basicStatus();
    const index = snapshot?.metadata.index ?? 0;
    const isOutdated = term < hardState.term || index <= hardState.commit;
    if (isOutdated || !this.mustQueue) return message;
    const { queued } = this;
    if (queued?.term !== term || index > (queued.snapshot?.metadata.index ?? 0)) this.queued = message;
    // The heartbeat makes this member a follower of the sender, as the snapshot would.
    return createMessage({ type: MessageType.MsgHeartbeat, from, to, term });
  }

  /** Returns the queued snapshot once it can be saved. */
  takeQueued(): Message | undefined {
    const { queued } = this;
    if (queued === undefined || this.mustQueue) return undefined;
    this.queued = undefined;
    return queued;
  }
}
