// This file contains the nodes of one Raft group in one process. They store in memory and exchange messages without
// encoding.
import { createConfState, emptyBytes, MemoryStorage, type Message, RawNode, type Ready } from '../src/index.ts';

/**
 * The data of every proposal. The library never copies it, so one array for all proposals does not change the
 * measurement.
 */
export const payload = new Uint8Array(256);

/** The settings of a server, so that the measurement includes all features that a server enables. */
const settings = {
  electionTick: 10,
  heartbeatTick: 1,
  maxSizePerMsg: 512 * 1024,
  maxUncommittedEntriesSize: 512 * 1024 * 1024,
  maxInflightMsgs: 512,
  checkQuorum: true,
  preVote: true,
  random: () => 0,
};

/** The number of entries that a compaction keeps. */
const keptEntries = 1024;

export class Node {
  readonly storage = new MemoryStorage();
  readonly raw: RawNode;
  applied = 0;

  constructor(id: bigint, voters: bigint[], options = {}) {
    this.storage.applySnapshot({
      data: emptyBytes,
      metadata: { confState: createConfState({ voters }), index: 1, term: 1 },
    });
    this.raw = new RawNode({ ...settings, ...options, id, storage: this.storage });
  }

  /** Stores, sends and applies the content of a Ready, in this order. */
  handleReady(ready: Ready, send: (message: Message) => void) {
    this.storage.append(ready.entries);
    if (ready.hardState !== undefined) this.storage.setHardState(ready.hardState);
    for (const message of ready.messages) send(message);
    this.applied += ready.committedEntries.length;
    this.raw.advance(ready);
  }

  /** Handles the next Ready. Returns false if there is none. */
  work(send: (message: Message) => void) {
    if (!this.raw.hasReady()) return false;
    this.handleReady(this.raw.ready(), send);
    return true;
  }

  compact() {
    const last = this.storage.lastIndex();
    if (last - this.storage.firstIndex() > 2 * keptEntries) this.storage.compact(last - keptEntries);
  }
}

export const drop = () => {};

/** A group with the voters 1 to `size`. Node 1 is the leader. */
export class Cluster {
  readonly nodes: readonly Node[];
  readonly leader: Node;
  readonly send = (message: Message) => void this.nodes[Number(message.to) - 1]?.raw.step(message);

  constructor(size: number, options = {}) {
    const ids = Array.from({ length: size }, (_, i) => BigInt(i + 1));
    this.leader = new Node(1n, ids, options);
    this.nodes = [this.leader, ...ids.slice(1).map((id) => new Node(id, ids, options))];
    this.leader.raw.campaign();
    this.settle();
    if (this.leader.raw.basicStatus().softState.leader !== 1n) throw new Error('the first node does not lead');
  }

  /** Handles Readys and delivers messages until no node has work. */
  settle() {
    for (let busy = true; busy;) {
      busy = false;
      for (const node of this.nodes) if (node.work(this.send)) busy = true;
    }
  }

  compact() {
    for (const node of this.nodes) node.compact();
  }
}
