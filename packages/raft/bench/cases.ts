// This file defines the benchmark cases. `make` creates the state of a case. Its `run` executes `operations` operations
// and is timed. Its `prepare` runs before each `run` and is not timed. The program in conformance/go/raftbench has the
// same cases with the same names, except those with a `goTest`, which repeat a benchmark of the Go library itself. A
// case with `heap` measures the memory of one of `count` objects.
import assert from 'node:assert/strict';
import {
  createEntry,
  createMessage,
  EntryType,
  type Message,
  MessageType,
  majorityCommittedIndex,
  type RawNode,
  type Ready,
} from '../src/index.ts';
import { Cluster, drop, Node, payload } from './cluster.ts';

/** Without `prepare`, every run starts from the state that the previous run has left. */
export interface State {
  readonly operations: number;
  readonly prepare?: () => void;
  readonly run: () => void;
}

export interface GoTest {
  readonly module: string;
  readonly benchmark: string;
}

export interface Case {
  readonly name: string;
  readonly meaning: string;
  readonly make?: () => State;
  readonly heap?: { readonly count: number; make(): unknown[] };
  readonly goTest?: GoTest;
}

/** Results are stored here, so that the compiler cannot remove their computation. */
export const sink = { value: undefined as unknown };

function check(condition: boolean, what: string) {
  if (!condition) throw new Error(`benchmark is broken: ${what}`);
}

/** Measures proposals until they are committed and applied on all nodes, with `inFlight` of them at a time. */
function proposals(size: number, inFlight: number, propose: typeof proposeEach) {
  const cluster = new Cluster(size);
  const { raw } = cluster.leader;
  const operations = 1024;
  return {
    operations,
    run() {
      const before = cluster.nodes.map(({ applied }) => applied);
      for (let done = 0; done < operations; done += inFlight) {
        propose(raw, inFlight);
        cluster.settle();
      }
      cluster.compact();
      check(
        cluster.nodes.every(({ applied }, i) => applied - (before[i] ?? 0) === operations),
        'a proposal is lost',
      );
    },
  };
}

function proposeEach(raw: RawNode, count: number) {
  for (let i = 0; i < count; i++) raw.propose(payload);
}

const batches = new Map([256, 1000].map((count) => [count, new Array(count).fill(payload)]));

function proposeBatch(raw: RawNode, count: number) {
  raw.proposeBatch(batches.get(count) ?? []);
}

/** Measures a follower that receives messages with one entry each. Storing the entries is not timed. */
function stepAppends() {
  const operations = 256;
  const cluster = new Cluster(3);
  const follower = cluster.nodes[1] ?? assert.fail();
  const { term } = follower.raw.basicStatus().hardState;
  let messages: Message[] = [];
  return {
    operations,
    prepare() {
      while (follower.work(drop));
      follower.compact();
      const last = follower.storage.lastIndex();
      messages = Array.from({ length: operations }, (_, i) =>
        createMessage({
          type: MessageType.MsgApp,
          from: 1n,
          to: 2n,
          term,
          logTerm: term,
          index: last + i,
          entries: [createEntry(term, last + i + 1, EntryType.Normal, payload)],
          commit: last + i,
        }),
      );
    },
    run() {
      for (const message of messages) sink.value = follower.raw.step(message);
    },
  };
}

/**
 * Measures a leader that receives acknowledgements of two followers. The first one for an entry commits it and informs
 * the others.
 */
function stepAcknowledgements() {
  const entries = 256;
  const { leader } = new Cluster(3);
  const { term } = leader.raw.basicStatus().hardState;
  let messages: Message[] = [];
  return {
    operations: 2 * entries,
    prepare() {
      while (leader.work(drop));
      leader.compact();
      const last = leader.storage.lastIndex();
      check(leader.raw.basicStatus().hardState.commit === last, 'acknowledged and not committed');
      proposeEach(leader.raw, entries);
      leader.work(drop);
      messages = [];
      for (let index = last + 1; index <= last + entries; index++) {
        for (const from of [2n, 3n]) {
          messages.push(createMessage({ type: MessageType.MsgAppResp, from, to: 1n, term, index }));
        }
      }
    },
    run() {
      for (const message of messages) sink.value = leader.raw.step(message);
    },
  };
}

function hasNoReady() {
  const { raw } = new Cluster(3).leader;
  const operations = 8192;
  return {
    operations,
    run() {
      let count = 0;
      for (let i = 0; i < operations; i++) if (raw.hasReady()) count++;
      check(count === 0, 'an idle node has something to do');
    },
  };
}

function emptyReadies() {
  const { raw } = new Cluster(3).leader;
  const operations = 2048;
  return {
    operations,
    run() {
      for (let i = 0; i < operations; i++) {
        const ready = raw.ready();
        sink.value = ready;
        raw.advance(ready);
      }
    },
  };
}

/** Measures one Ready from each of many leaders. `fill` creates the work that the Ready contains. */
function filledReadies(count: number, fill: (cluster: Cluster) => void) {
  const clusters = Array.from({ length: count }, () => new Cluster(3));
  let readies: Ready[] = [];
  return {
    operations: count,
    prepare() {
      for (const [i, cluster] of clusters.entries()) {
        const ready = readies[i];
        if (ready !== undefined) cluster.leader.handleReady(ready, cluster.send);
        cluster.settle();
        cluster.compact();
        fill(cluster);
      }
    },
    run() {
      readies = clusters.map(({ leader }) => leader.raw.ready());
    },
  };
}

/** Creates a thousand entries to store, and a thousand other, committed entries to apply. */
function fillWithMany(cluster: Cluster) {
  proposeBatch(cluster.leader.raw, 1000);
  for (const node of cluster.nodes) node.work(cluster.send);
  proposeBatch(cluster.leader.raw, 1000);
}

function makeGroups(options = {}) {
  return Array.from({ length: 1000 }, () => new Cluster(3, options));
}

/** Measures a tick of all nodes of all groups, with the heartbeats and their responses. */
function tickGroups() {
  const groups = makeGroups();
  return {
    operations: groups.length,
    run() {
      for (const group of groups) {
        for (const { raw } of group.nodes) raw.tick();
        group.settle();
      }
      check(groups[0]?.leader.raw.basicStatus().softState.leader === 1n, 'a leader is lost');
    },
  };
}

/** Measures only the ticks of leaders, which create heartbeats. */
function tickLeaders() {
  const groups = makeGroups();
  return {
    operations: groups.length,
    prepare() {
      for (const group of groups) group.settle();
    },
    run() {
      for (const { leader } of groups) leader.raw.tick();
    },
  };
}

function tickFollowers() {
  // The long election timeout prevents elections during the measurement.
  const groups = makeGroups({ electionTick: 1000 });
  const followers = groups.flatMap(({ nodes }) => nodes.slice(1).map(({ raw }) => raw));
  const ticks = 50;
  return {
    operations: ticks * followers.length,
    prepare() {
      for (const group of groups) {
        group.leader.raw.tick();
        group.settle();
      }
    },
    run() {
      for (let i = 0; i < ticks; i++) for (const follower of followers) follower.tick();
    },
  };
}

function reads(size: number, read: (raw: RawNode) => unknown) {
  const { raw } = new Cluster(size).leader;
  const operations = 1024;
  return {
    operations,
    run() {
      for (let i = 0; i < operations; i++) sink.value = read(raw);
    },
  };
}

function sumOfMatches(raw: RawNode) {
  let sum = 0;
  raw.withProgress((_id, progress) => {
    sum += progress.match;
  });
  return sum;
}

/** Measures a leader whose followers are simulated by their responses, as in BenchmarkRawNode of the Go library. */
function simulatedFollowers(size: number) {
  const ids = Array.from({ length: size }, (_, i) => BigInt(i + 1));
  const node = new Node(1n, ids, { checkQuorum: false, preVote: false, maxSizePerMsg: Number.POSITIVE_INFINITY });
  const data = new TextEncoder().encode('foo');
  const operations = 1024;
  const respond = ({ type, from, to, term, index, entries }: Message) => {
    if (type === MessageType.MsgVote) node.raw.step({ type: MessageType.MsgVoteResp, from: to, to: from, term });
    if (type !== MessageType.MsgApp) return;
    const last = entries.at(-1)?.index ?? index;
    node.raw.step({ type: MessageType.MsgAppResp, from: to, to: from, term, index: last });
  };
  node.raw.campaign();
  while (node.work(respond));
  return {
    operations,
    run() {
      const before = node.applied;
      for (let i = 0; i < operations; i++) {
        node.raw.propose(data);
        while (node.work(respond));
      }
      check(node.applied - before === operations, 'a proposal is lost');
    },
  };
}

function committedIndexes(count: number) {
  const ids = Array.from({ length: count }, (_, i) => BigInt(i + 1));
  const voters = new Set(ids);
  const acked = new Map(ids.map((id) => [id, Math.floor(Math.random() * 2 ** 31)]));
  const ackedOf = (id: bigint) => acked.get(id);
  const operations = 8192;
  return {
    operations,
    run() {
      for (let i = 0; i < operations; i++) sink.value = majorityCommittedIndex(voters, ackedOf);
    },
  };
}

const library = 'go.etcd.io/raft/v3';
const goTest = (benchmark: string, module = library) => ({ module, benchmark });

export const cases: readonly Case[] = [
  { name: 'propose-3x1', meaning: 'proposal, 3 nodes, 1 in flight', make: () => proposals(3, 1, proposeEach) },
  { name: 'propose-3x256', meaning: 'proposal, 3 nodes, 256 in flight', make: () => proposals(3, 256, proposeEach) },
  { name: 'batch-3x256', meaning: 'proposal, 3 nodes, batches of 256', make: () => proposals(3, 256, proposeBatch) },
  { name: 'propose-1x1', meaning: 'proposal, 1 node, 1 in flight', make: () => proposals(1, 1, proposeEach) },
  { name: 'propose-1x256', meaning: 'proposal, 1 node, 256 in flight', make: () => proposals(1, 256, proposeEach) },
  { name: 'batch-1x256', meaning: 'proposal, 1 node, batches of 256', make: () => proposals(1, 256, proposeBatch) },
  { name: 'step-app', meaning: 'step of MsgApp, 1 entry', make: stepAppends },
  { name: 'step-app-resp', meaning: 'step of MsgAppResp, every other commits', make: stepAcknowledgements },
  { name: 'ready-none', meaning: 'hasReady, nothing to do', make: hasNoReady },
  { name: 'ready-empty', meaning: 'ready and advance, nothing to do', make: emptyReadies },
  {
    name: 'ready-small',
    meaning: 'ready, 1 entry and 2 messages',
    make: () => filledReadies(256, ({ leader }) => leader.raw.propose(payload)),
  },
  { name: 'ready-large', meaning: 'ready, 1000 entries, 1000 committed', make: () => filledReadies(32, fillWithMany) },
  { name: 'groups-tick', meaning: '1000 groups of 3: tick of a group, all in all', make: tickGroups },
  { name: 'groups-leader', meaning: '1000 groups of 3: tick of a leader alone', make: tickLeaders },
  { name: 'groups-follower', meaning: '1000 groups of 3: tick of a follower alone', make: tickFollowers },
  { name: 'groups-heap', meaning: '1000 groups of 3: heap of a group', heap: { count: 1000, make: makeGroups } },
  { name: 'status', meaning: 'status, 3 nodes', make: () => reads(3, (raw) => raw.status()) },
  { name: 'basic-status', meaning: 'basicStatus, 3 nodes', make: () => reads(3, (raw) => raw.basicStatus()) },
  { name: 'progress', meaning: 'withProgress, 3 nodes', make: () => reads(3, sumOfMatches) },
  {
    name: 'go-rawnode-1',
    meaning: 'BenchmarkRawNode/single-voter',
    goTest: goTest('BenchmarkRawNode/single-voter'),
    make: () => simulatedFollowers(1),
  },
  {
    name: 'go-rawnode-2',
    meaning: 'BenchmarkRawNode/two-voters',
    goTest: goTest('BenchmarkRawNode/two-voters'),
    make: () => simulatedFollowers(2),
  },
  {
    name: 'go-status-100',
    meaning: 'BenchmarkStatus/members=100/Status',
    goTest: goTest('BenchmarkStatus/members=100/Status'),
    make: () => reads(100, (raw) => raw.status()),
  },
  {
    name: 'go-quorum-5',
    meaning: 'BenchmarkMajorityConfig_CommittedIndex/voters=5',
    goTest: goTest('BenchmarkMajorityConfig_CommittedIndex/voters=5', `${library}/quorum`),
    make: () => committedIndexes(5),
  },
];
