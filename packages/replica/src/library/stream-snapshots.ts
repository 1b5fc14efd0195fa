import { type Counter, emptyBytes, hasCode, messageOf } from '@quorate/base';
import { createConfState, type Message, type RawNode, StateType } from '@quorate/raft';
import type { OutgoingSnapshot } from '@quorate/rafthttp';
import type { SnapshotStore } from '@quorate/storage';
import { SizeMarks } from '../log/size-marks.ts';
import type { SnapshotPolicy } from '../log/snapshotter.ts';
import type { AppliedEntries } from '../loop/contract.ts';
import type { NodeContext } from './node-context.ts';
import { ReplicaError } from './replica-error.ts';
import { checkFounder } from './state/founders.ts';
import { raftIdOf } from './state/membership.ts';
import { restoreSnapshot, SnapshotStream, verifySnapshot } from './state/snapshot-stream.ts';
import type { UserStateMachine } from './state/user-state-machine.ts';

export interface StreamSnapshotsDeps {
  readonly state: UserStateMachine;
  readonly node: RawNode;
  readonly snapshots: SnapshotStore;
  readonly isConnected: (raftId: bigint) => boolean;
  /** Runs the action on the raft node, and then processes its effects. */
  readonly withNode: (action: (node: RawNode) => void) => void;
}

const mebibyte = 1024 * 1024;
/** About the memory of an entry beside its data. All sizes of the log in this file include it. */
const entryOverheadBytes = 256;
/** A snapshot is due after either. */
const dueCommands = 100_000;
const dueBytes = 32 * mebibyte;
/**
 * A large state is written only when the log has half its size, or this size, because a restart reads the log into
 * memory.
 */
const dueBytesMax = 128 * mebibyte;
/** The log in memory has the first size, and up to the second while a connected follower needs it. */
const catchUpBytes = 8 * mebibyte;
const catchUpBytesMax = 512 * mebibyte;
const retryMs = 30_000;
/** After a start, a large state is not written for this time, so that the node first catches up and serves. */
const startMs = 5_000;

/** The snapshots of a user's machine: each is a whole copy, which goes to a file or to a follower. */
export class StreamSnapshots implements SnapshotPolicy {
  private readonly context: NodeContext;
  private readonly deps: StreamSnapshotsDeps;
  private readonly saved: Counter;
  private readonly failed: Counter;
  private readonly marks = new SizeMarks();
  /** The index of the last snapshot for each follower. */
  private readonly sentIndexes = new Map<bigint, number>();
  /** Transfers that wait for the end of an entry. */
  private waiting: (() => void)[] = [];
  private readonly startedMs: number;
  private failedMs = Number.NEGATIVE_INFINITY;

  constructor(context: NodeContext, deps: StreamSnapshotsDeps) {
    this.context = context;
    this.deps = deps;
    this.startedMs = context.deps.clock.nowMs();
    this.saved = context.metrics.counter('replica_snapshots_total', 'Snapshots that were written.');
    this.failed = context.metrics.counter('replica_snapshot_failures_total', 'Snapshots that could not be written.');
  }

  canSave(): boolean {
    return this.deps.state.isBetweenEntries;
  }

  isDue(entries: number, bytes: number): boolean {
    const { cluster, lastSnapshot } = this.deps.state;
    const { snapshotEvery } = this.context.settings;
    const commands = cluster.position - lastSnapshot.position;
    const logBytes = bytes + entries * entryOverheadBytes;
    const isDue =
      snapshotEvery === undefined
        ? (commands >= dueCommands || logBytes >= dueBytes) && logBytes >= lastSnapshot.bytes / 2
        : commands >= snapshotEvery;
    if (!(isDue || logBytes >= dueBytesMax) || this.hasJustFailed()) return false;
    // A node that always crashes soon after its start would never save a snapshot, so a very long log does not wait.
    const mayWait = lastSnapshot.bytes > dueBytesMax && logBytes < 4 * dueBytesMax;
    return !(mayWait && this.context.deps.clock.nowMs() - this.startedMs < startMs);
  }

  /** A failure does not stop the node, because the log still has everything. */
  async save(): Promise<Uint8Array | undefined> {
    const { state, snapshots } = this.deps;
    const { position } = state.cluster;
    try {
      const stream = new SnapshotStream(this.context.user, state.cluster);
      const bytes = await snapshots.saveDatabase(state.appliedIndex, stream.chunks()).finally(() => stream.close());
      state.lastSnapshot = { bytes, position };
      this.saved.add(1);
      return emptyBytes;
    } catch (error) {
      this.context.user.checkRunning();
      this.report(error);
      return undefined;
    }
  }

  keepAfter({ appliedIndex: index, appliedBytes }: AppliedEntries): number {
    const { node, isConnected } = this.deps;
    const { marks } = this;
    marks.add(index, appliedBytes + index * entryOverheadBytes);
    let needed = marks.indexBefore(this.context.deps.sizes?.catchUpBytes ?? catchUpBytes);
    if (node.basicStatus().softState.state === StateType.Leader) {
      node.withProgress((id, { match }) => {
        if (isConnected(id)) needed = Math.min(needed, Math.max(match, this.sentIndexes.get(id) ?? 0));
      });
    }
    const kept = Math.max(needed, marks.indexBefore(catchUpBytesMax));
    marks.dropBefore(kept);
    return kept;
  }

  /**
   * Takes a new snapshot for a follower. The one on disk may be older than the log in memory, or than the follower's
   * membership.
   */
  open(message: Message): Promise<OutgoingSnapshot> {
    return this.betweenEntries(() => {
      try {
        return this.openNow(message);
      } catch (error) {
        this.report(error);
        throw error;
      }
    });
  }

  /** Runs `take` as soon as the state is exactly that of an entry. */
  betweenEntries<Value>(take: () => Value): Promise<Value> {
    return new Promise((resolve) => {
      this.waiting.push(() => resolve((async () => take())()));
      this.entriesApplied();
    });
  }

  entriesApplied(): void {
    if (this.waiting.length === 0) return;
    const { state, withNode } = this.deps;
    if (this.canSave()) for (const open of this.waiting.splice(0)) open();
    // The followers that wait for this snapshot may be needed to commit the entries that the machine already has. The
    // machine proves that the next entry was committed, and a leader has every committed entry.
    else if (state.isMachineAhead) withNode((node) => node.restoreCommitIndex(state.appliedIndex + 1));
  }

  private openNow(message: Message): OutgoingSnapshot {
    const { appliedIndex: index, appliedTerm: term, cluster } = this.deps.state;
    const idsOf = (areVoters: boolean) =>
      cluster.membership.current.filter(({ stage }) => (stage === 'voter') === areVoters).map(({ id }) => raftIdOf(id));
    const confState = createConfState({ voters: idsOf(true), learners: idsOf(false) });
    const stream = new SnapshotStream(this.context.user, cluster);
    this.sentIndexes.set(message.to, index);
    return {
      message: { ...message, snapshot: { data: emptyBytes, metadata: { index, term, confState } } },
      get sizeBytes() {
        return stream.bytes;
      },
      chunks: () => this.reportingChunks(stream),
      close: () => stream.close(),
    };
  }

  private async *reportingChunks(stream: SnapshotStream): AsyncGenerator<Uint8Array> {
    try {
      yield* stream.chunks();
    } catch (error) {
      this.context.user.checkRunning();
      this.report(error);
      throw error;
    }
  }

  /** Stores and checks the leader's snapshot, before raft learns of it. */
  async receive({ snapshot }: Message, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const { snapshots, state } = this.deps;
    const index = snapshot?.metadata.index ?? 0;
    await snapshots.saveDatabase(index, chunks);
    const path = await snapshots.requireDatabase(index);
    try {
      await verifySnapshot(this.context.user, path);
    } catch (error) {
      const isDamaged = error instanceof ReplicaError && error.code === 'replica/storage';
      this.context.user.checkRunning();
      if (isDamaged && index > state.appliedIndex) await this.context.deps.disk.remove(path);
      throw error;
    }
    try {
      // Once raft has the snapshot, every later start would restore it.
      const { cluster } = await restoreSnapshot(this.context.user, path, () => false);
      checkFounder(this.context.settings, state.initialDigest, cluster);
    } catch (error) {
      if (hasCode(error, 'replica/version') || hasCode(error, 'replica/other-cluster')) this.context.fail(error);
      throw error;
    }
  }

  private hasJustFailed(): boolean {
    return this.context.deps.clock.nowMs() - this.failedMs < retryMs;
  }

  private report(error: unknown): void {
    const { clock, logger } = this.context.deps;
    this.failed.add(1);
    if (this.hasJustFailed()) return;
    this.failedMs = clock.nowMs();
    logger.error('a snapshot has failed; until one succeeds, the log grows and nodes may not catch up', {
      error: messageOf(error),
    });
  }
}
