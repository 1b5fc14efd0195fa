import {
  type Clock,
  type Disk,
  emptyBytes,
  messageOf,
  noMetrics,
  type Random,
  SliceScheduler,
  silentLogger,
} from '@quorate/base';
import { emptyConfState, type Message, MessageType, type Snapshot } from '@quorate/raft';
import {
  entryEncoder,
  type FailureName,
  failureNames,
  findSnapshots,
  noPeers,
  noReplicaMetrics,
  type PackedStorage,
  Proposer,
  Replica,
  RequestIds,
  raftConfigOf,
  raftStorageOf,
  Snapshotter,
} from '@quorate/replica/core';
import { SnapshotStore, Wal, type WalContent, walExists } from '@quorate/storage';
import type { Settings } from '../model/actions.ts';
import { isPlainHeartbeat } from '../model/queries.ts';
import type { Explanation, WalView } from '../model/views.ts';
import { counted, entriesFromTo, messagesOf, nameOf } from '../model/words.ts';
import { ObservedRaft } from './observed-raft.ts';
import { afterAppend, emptyDisk, ObservedWal } from './observed-wal.ts';
import { Register } from './register.ts';

/** These are the defaults of etcd. */
export const heartbeatMs = 100;
export const electionMs = 1000;
const requestTimeoutMs = 7000;
const walOptions = { directory: '/wal', segmentBytes: 64 * 1024, preallocation: 'sparse' } as const;

export interface ProcessDeps {
  readonly id: number;
  readonly clock: Clock;
  readonly disk: Disk;
  readonly random: Random;
  readonly send: (message: Message) => void;
  readonly activeSince: (id: number) => number | undefined;
  readonly onStep: (step: Explanation) => void;
  /** The node has applied entries that may have removed nodes. */
  readonly onRemoved: (ids: readonly number[]) => void;
  readonly onFatal: (step: Explanation) => void;
}

export interface NodeFiles {
  readonly isNew: boolean;
  readonly wal: Wal;
  readonly content: WalContent;
  readonly snapshots: SnapshotStore;
  readonly snapshot: Snapshot | undefined;
}

/** Opens the log and the snapshots of a node, or creates them. */
export async function openFiles({ clock, disk, random }: ProcessDeps): Promise<NodeFiles> {
  const deps = { clock, disk, random, logger: silentLogger, metrics: noMetrics };
  const snapshots = new SnapshotStore(deps, '/snap');
  const isNew = !(await walExists(deps, walOptions.directory));
  if (isNew) {
    await disk.makeDirectory(snapshots.directory);
    await (await Wal.create(deps, walOptions, emptyBytes)).close();
  }
  const { record, file: snapshot } = await findSnapshots(deps, walOptions.directory, snapshots);
  return { isNew, snapshots, snapshot, ...(await Wal.open(deps, walOptions, record)) };
}

/**
 * One process of a node, from its start to its crash: the replica of the server with the playground's state machine.
 */
export class NodeProcess {
  readonly raft: ObservedRaft;
  readonly wal: ObservedWal;
  readonly register: Register;
  readonly replica: Replica<true, FailureName>;
  private readonly deps: ProcessDeps;
  private readonly files: NodeFiles;
  private readonly snapshotter: Snapshotter;

  constructor(deps: ProcessDeps, files: NodeFiles, settings: Settings, syncedWal: WalView) {
    const { id, random, onStep } = deps;
    const { snapshot, content } = files;
    this.deps = deps;
    this.files = files;
    const start = snapshot?.metadata ?? { index: 0, term: 0, confState: emptyConfState };
    const raftStorage = raftStorageOf(start, content);
    const config = raftConfigOf(
      { random, logger: silentLogger, raftStorage },
      { memberId: BigInt(id), electionMs, heartbeatMs, preVote: settings.preVote, stepDownOnRemoval: true },
    );
    const differences = { checkQuorum: settings.checkQuorum, ...(settings.sendsSingly && { maxSizePerMsg: 0 }) };
    this.raft = new ObservedRaft({ ...config, ...differences }, onStep);
    const { readies } = this.raft;
    const found = afterAppend({ ...emptyDisk, snapshotIndex: start.index }, content.hardState, content.entries);
    this.wal = new ObservedWal({ id, wal: files.wal, readies, onStep }, found, syncedWal);
    this.register = new Register({
      id,
      node: this.raft,
      onStep: (step) => {
        readies.applied(this.register.appliedIndex);
        deps.onRemoved(this.register.removed);
        onStep(step);
      },
      onBatchApplied: () => this.snapshotter.entriesApplied(this.register, this.replica),
      onRestored: () => this.snapshotter.snapshotInstalled(this.register),
    });
    if (snapshot !== undefined) this.register.load(snapshot);
    this.snapshotter = this.makeSnapshotter(raftStorage, start.index);
    this.replica = this.makeReplica(raftStorage, settings);
  }

  /** @param founders the members of the new cluster, if this node is one of them */
  start(founders: readonly number[]): void {
    const { id, onStep } = this.deps;
    const { lastIndex, term, committed } = this.raft.viewer.view();
    const me = nameOf(id);
    if (this.files.isNew) onStep({ by: 'Wal.create', text: `${me} finds an empty disk, and creates its WAL.` });
    else {
      const snapshot = this.files.snapshot === undefined ? '' : `snapshot ${this.register.appliedIndex}, `;
      const entries = counted(this.files.content.entries.length, 'entry', 'entries');
      onStep({
        by: 'Wal.open',
        text: `${me} restarts with ${snapshot}${entries}, term ${term} and commit index ${committed} from its disk.`,
      });
    }
    if (lastIndex === 0 && founders.includes(id)) {
      this.raft.bootstrap(founders.map((founder) => ({ id: BigInt(founder) })));
      const entries = entriesFromTo(1, founders.length);
      onStep({
        by: 'bootstrap',
        text: `${me} appends ${entries} to name the first members, committed without an election.`,
      });
    }
    this.replica.start();
  }

  /** Saves a snapshot of the state machine, and drops the applied entries from the log in memory. */
  compact(): void {
    const { id, onStep } = this.deps;
    this.snapshotter.force();
    this.snapshotter.entriesApplied(this.register, this.replica);
    const { snapshotIndex } = this.raft.viewer.view().log;
    const text = `${nameOf(id)} keeps only the entries after index ${snapshotIndex} in memory, and saves a snapshot.`;
    onStep({ by: 'Snapshotter.compactMemory', text });
  }

  private makeSnapshotter(raftStorage: PackedStorage, startIndex: number): Snapshotter {
    const { register, raft, wal } = this;
    const policy = {
      canSave: () => true,
      isDue: () => false,
      save: () => Promise.resolve(register.snapshot().data),
      keepAfter: () => register.appliedIndex,
    };
    return new Snapshotter(
      {
        clock: this.deps.clock,
        logger: silentLogger,
        wal,
        snapshots: this.files.snapshots,
        raftStorage,
        policy,
        raftApplied: () => raft.basicStatus().applied,
        onFatal: (error) => this.fail(error),
      },
      { walsMax: 5, snapshotsMax: 5 },
      startIndex,
    );
  }

  private makeReplica(raftStorage: PackedStorage, { preVote }: Settings): Replica<true, FailureName> {
    const { id, clock, activeSince } = this.deps;
    const common = { clock, logger: silentLogger, metrics: noReplicaMetrics };
    const ids = new RequestIds(BigInt(id), clock.wallMs());
    const replica = new Replica<true, FailureName>(
      {
        ...common,
        node: this.raft,
        raftStorage,
        log: this.wal,
        machine: this.register,
        snapshotter: this.snapshotter,
        slices: new SliceScheduler(clock),
        proposer: new Proposer(
          { ...common, ids, encoder: entryEncoder, failures: failureNames },
          { requestTimeoutMs, requestBytesMax: 1024 },
        ),
        onFatal: (error) => this.fail(error),
        onRoleChange: () => {},
      },
      { electionMs, heartbeatMs, preVote, readTimeoutMs: requestTimeoutMs },
    );
    replica.network = {
      ...noPeers,
      send: (messages) => this.send(messages),
      activeSince: (peer) => activeSince(Number(peer)),
    };
    return replica;
  }

  private send(messages: readonly Message[]): void {
    if (messages.length === 0) return;
    const { id, send, onStep } = this.deps;
    // As in the server, a follower gets the current state instead of the snapshot on disk, which may not list it.
    for (const message of messages)
      send(message.type === MessageType.MsgSnap ? { ...message, snapshot: this.register.snapshot() } : message);
    const { readies } = this.raft;
    const start = `${nameOf(id)} sends ${messagesOf(messages)}`;
    if (readies.sent()) {
      const text = `${start}${readies.waitsForSync ? ' without waiting for its disk' : ''}.`;
      onStep({ by: 'ReplicaLoop.processReady', text, isRoutine: messages.every(isPlainHeartbeat) });
    } else onStep({ by: 'ReplicaLoop.deliver', text: `${start}, now that the necessary records are synced.` });
  }

  private fail(error: unknown): void {
    this.deps.onFatal({ by: 'ReplicaLoop.fail', text: `${nameOf(this.deps.id)} fails: ${messageOf(error)}.` });
  }
}
