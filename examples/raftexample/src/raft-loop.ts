import { assert, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import {
  confChangeOfEntry,
  createConfChange,
  type Entry,
  emptyConfState,
  isConfChangeV2,
  isEmptySnapshot,
  type RaftNode,
  type Ready,
  type Snapshot,
} from '@quorate/raft';
import type { DurableLog } from './durable-log.ts';
import type { KeyValueStore, StoreSnapshot } from './key-value-store.ts';
import type { Members, MembersSnapshot } from './members.ts';
import type { Peers } from './peers.ts';

const tickMs = 100;

export interface RaftLoopDeps {
  readonly node: RaftNode;
  readonly log: DurableLog;
  readonly peers: Peers;
  readonly members: Members;
  readonly store: KeyValueStore;
}

export interface RaftLoopOptions {
  /** The number of applied entries between two snapshots. */
  readonly snapshotCount: number;
  /** The number of entries before a snapshot that are kept for lagging followers. */
  readonly catchUpEntries: number;
}

/** Executes the decisions of Raft: the library itself has no disk, network or clock. */
export class RaftLoop {
  private readonly deps: RaftLoopDeps;
  private readonly options: RaftLoopOptions;
  private ticker: NodeJS.Timeout | undefined;
  private isStopped = false;
  private applied = 0;
  /** The voters at index `applied`; snapshots contain them. */
  private confState = emptyConfState;

  constructor(deps: RaftLoopDeps, options: RaftLoopOptions) {
    this.deps = deps;
    this.options = options;
    // After a restart Raft returns the committed entries after the snapshot again, so nothing else is necessary.
    const snapshot = deps.log.memory.snapshot();
    if (!isEmptySnapshot(snapshot)) this.restore(snapshot);
  }

  /** Resolves when the loop was stopped; rejects when the node fails. */
  async run(): Promise<void> {
    const { node } = this.deps;
    this.ticker = setInterval(() => node.tick(), tickMs);
    try {
      for await (const ready of node.ready()) await this.handleReady(ready);
    } finally {
      this.stop();
    }
  }

  stop(): void {
    this.isStopped = true;
    clearInterval(this.ticker);
    this.deps.node.stop();
  }

  /** Persists, sends and applies, in this order. All guarantees of Raft depend on it. */
  private async handleReady(ready: Ready): Promise<void> {
    const { node, log, peers } = this.deps;

    // 1. Persist. Messages are promises ("I voted for you", "I have entry 7"), so their content must be durable first.
    //    (A leader may send entries while it writes them, which saves the time of a disk write. This example does not.)
    await log.save(ready);
    if (this.isStopped) return;

    // 2. Send. Messages may be lost; Raft sends them again.
    peers.send(ready.messages);

    // 3. Apply. Committed entries are on the disks of a majority. They are final, and every node applies the same ones.
    //    (A snapshot comes from a leader that no longer has the entries that this node needs.)
    if (ready.snapshot !== undefined) this.restore(ready.snapshot);
    for (const entry of ready.committedEntries) this.apply(entry);
    await this.compactIfDue();

    // Raft may return the next Ready.
    node.advance();
  }

  private apply(entry: Entry): void {
    const { node, members, peers, store } = this.deps;
    const change = confChangeOfEntry(entry);
    if (change !== undefined) {
      assert(!isConfChangeV2(change), 'nodes are added and removed one at a time');
      // The change is validated again, because another one may have been committed since the proposal. All nodes come
      // to the same result. Node 0 makes Raft ignore the change.
      const accepted = members.apply(change);
      peers.update();
      this.confState = node.applyConfChange(accepted ? change : createConfChange({ ...change, nodeId: 0n }));
    } else if (entry.data.length > 0) {
      // (A new leader begins its term with an empty entry.)
      store.apply(entry.data);
    }
    this.applied = entry.index;
  }

  /** Stores the state from time to time and deletes the entries before it, because the log would grow without limit. */
  private async compactIfDue(): Promise<void> {
    const { log } = this.deps;
    if (this.applied - log.memory.snapshot().metadata.index < this.options.snapshotCount) return;
    await log.compact(this.snapshot(), this.options.catchUpEntries);
  }

  /** Returns the state after entry `applied`. */
  snapshot(): Snapshot {
    const { log, members, store } = this.deps;
    const { applied: index, confState } = this;
    const state: State = { members: members.snapshot(), store: store.snapshot() };
    return {
      data: utf8ToBytes(JSON.stringify(state)),
      metadata: { index, term: log.memory.term(index), confState },
    };
  }

  private restore({ data, metadata }: Snapshot): void {
    const { members, peers, store } = this.deps;
    const state = JSON.parse(utf8FromBytes(data)) as State;
    members.restore(state.members);
    peers.update();
    store.restore(state.store);
    this.applied = metadata.index;
    this.confState = metadata.confState;
  }
}

/** The complete state in a snapshot. */
interface State {
  readonly members: MembersSnapshot;
  readonly store: StoreSnapshot;
}
