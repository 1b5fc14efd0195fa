import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom, silentLogger } from '@quorate/base';
import { createMessage, decodeConfChange, EntryType, MemoryStorage, MessageType, type RawNode } from '@quorate/raft';
import { makeRaftNode } from './raft-node.ts';

const mebibyte = 1024 * 1024;
const [own, other, third] = [1n, 2n, 3n] as const;

/** The raft node of member 1 of three. Its entries are durable at once. It counts what it sends to member 2. */
class Leader {
  readonly node: RawNode;
  private readonly raftStorage = new MemoryStorage();
  sentBytes = 0;
  lastSentIndex = 0;
  /** For each Ready with entries to apply: their number. */
  readonly committed: number[] = [];

  constructor() {
    this.node = makeRaftNode(
      { random: new SeededRandom(1), logger: silentLogger, raftStorage: this.raftStorage },
      { memberId: own, electionMs: 1000, heartbeatMs: 100, preVote: false },
    );
    this.node.bootstrap([own, other, third].map((id) => ({ id })));
    this.work();
    this.node.campaign();
    this.work();
    this.receive(MessageType.MsgVoteResp, other, 0);
    for (const id of [other, third]) this.acknowledge(id);
  }

  get lastIndex(): number {
    return this.raftStorage.lastIndex();
  }

  /** Acknowledges all entries up to the index for the member. */
  acknowledge(id: bigint, index = this.lastIndex): void {
    this.receive(MessageType.MsgAppResp, id, index);
  }

  private receive(type: MessageType, from: bigint, index: number): void {
    const { term } = this.node.basicStatus().hardState;
    this.node.step(createMessage({ type, from, to: own, term, index }));
    this.work();
  }

  work(): void {
    while (this.node.hasReady()) {
      const ready = this.node.ready();
      if (ready.hardState !== undefined) this.raftStorage.setHardState(ready.hardState);
      this.raftStorage.append(ready.entries);
      for (const { to, entries } of ready.messages) {
        if (to !== other) continue;
        for (const { data, index } of entries) {
          this.sentBytes += data.length;
          this.lastSentIndex = index;
        }
      }
      if (ready.committedEntries.length > 0) this.committed.push(ready.committedEntries.length);
      for (const { type, data } of ready.committedEntries) {
        if (type === EntryType.ConfChange) this.node.applyConfChange(decodeConfChange(data));
      }
      for (const { responses } of ready.messages) {
        for (const response of responses) if (response.to === own) this.node.step(response);
      }
    }
  }
}

test('a member that does not respond gets at most 64 MiB of entries, and the rest once it acknowledges them', () => {
  const leader = new Leader();
  for (let i = 0; i < 80; i++) {
    leader.node.proposeBatch([new Uint8Array(mebibyte)]);
    leader.work();
    leader.acknowledge(third);
  }
  assert.equal(leader.sentBytes / mebibyte, 64);
  leader.acknowledge(other, leader.lastSentIndex);
  assert.equal(leader.sentBytes / mebibyte, 80);
});

test('long entries that are committed together are applied together, without a sync of the log between them', () => {
  const leader = new Leader();
  leader.committed.length = 0;
  leader.node.proposeBatch(Array.from({ length: 100 }, () => new Uint8Array(100_000)));
  leader.work();
  leader.acknowledge(third);
  assert.deepEqual(leader.committed, [100]);
});
