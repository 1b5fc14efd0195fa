import { SliceScheduler, silentLogger } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { ConfChangeType, type Entry, MemoryStorage, type Message, RawNode } from '@quorate/raft';
import type { ReplicaLimits } from '../contract.ts';
import { noPeers } from '../no-peers.ts';
import { Proposer } from '../proposer.ts';
import { Replica } from '../replica.ts';
import { noReplicaMetrics } from '../replica-metrics.ts';
import { proposerDeps } from './proposer-deps.ts';

export const heartbeatMs = 10;
export const electionMs = 10 * heartbeatMs;

/**
 * A replica with a log that is durable at once and a state machine that only counts entries. It has one voter by
 * default.
 */
export function makeReplica(
  limits: Partial<ReplicaLimits> = {},
  voters: readonly bigint[] = [1n],
  {
    id = 1n,
    clock = new ManualClock(),
    checkQuorum = false,
    preVote = false,
    priority = 1,
    followsPriorities = false,
    confirmsLeader = false,
  } = {},
) {
  const raftStorage = new MemoryStorage();
  const node = new RawNode({
    id,
    electionTick: 10,
    heartbeatTick: 1,
    storage: raftStorage,
    // A node with a higher id has a longer election timeout.
    random: { nextUint32: () => ((Number(id) - 1) * 2 ** 30) % 2 ** 32 },
    maxSizePerMsg: 1024,
    maxInflightMsgs: 16,
    checkQuorum,
    preVote,
    asyncStorageWrites: true,
    applyUnstable: true,
    bindProposalsToTerm: true,
  });
  node.bootstrap(voters.map((id) => ({ id })));
  const setup = {
    clock,
    node,
    raftStorage,
    applied: [] as Entry[],
    fatal: [] as unknown[],
    /** Tells whether the state machine has not finished its last entry. */
    isUnfinished: false,
    /** The number of entries that the state machine claims to be behind. */
    lag: 0,
    /** Tells whether a follower is connected to its leader. */
    isConnected: true,
    caughtUp: undefined as Promise<void> | undefined,
    onApply: () => {},
    isFlushAnnounced: false,
    sync: () => Promise.resolve(),
    sent: [] as Message[],
    isSavingOwnSnapshot: false,
    saveSnapshot: () => Promise.reject<void>(new Error('no snapshots here')),
    installSnapshot: () => Promise.reject<void>(new Error('no snapshots here')),
  };
  let appliedIndex = 0;
  const replica = new Replica<number, string>(
    {
      clock,
      logger: silentLogger,
      slices: new SliceScheduler(clock),
      node,
      raftStorage,
      log: { append() {}, sync: () => setup.sync() },
      machine: {
        get appliedIndex() {
          return appliedIndex - setup.lag;
        },
        apply(entry) {
          if (entry.index > appliedIndex) {
            appliedIndex = entry.index;
            setup.applied.push(entry);
            setup.onApply();
          }
          return setup.isUnfinished ? 'unfinished' : undefined;
        },
        applyConfChange(entry) {
          appliedIndex = entry.index;
          const confState = node.applyConfChange({
            type: ConfChangeType.AddNode,
            nodeId: voters[entry.index - 1] as bigint,
            id: 0n,
            context: new Uint8Array(0),
          });
          return { id: 0n, result: entry.index, confState };
        },
        restore: () => setup.installSnapshot(),
        batchApplied() {},
        whenDiskCaughtUp: () => setup.caughtUp,
      },
      proposer: new Proposer(proposerDeps(), { requestTimeoutMs: 1000, requestBytesMax: 1000 }),
      metrics: noReplicaMetrics,
      onFatal: (error) => setup.fatal.push(error),
      onRoleChange() {},
      announceFlush() {
        setup.isFlushAnnounced = true;
      },
      flushResponses() {
        setup.isFlushAnnounced = false;
      },
      snapshotter: {
        saveReceived: () => setup.saveSnapshot(),
        get isSaving() {
          return setup.isSavingOwnSnapshot;
        },
      },
    },
    {
      heartbeatMs,
      electionMs,
      preVote,
      priority,
      followsPriorities,
      confirmsLeader,
      readTimeoutMs: 1000,
      priorityKinds: new Set([9]),
      limits,
    },
  );
  replica.network = {
    ...noPeers,
    send: (messages) => void setup.sent.push(...messages),
    activeSince: () => (setup.isConnected ? 0 : undefined),
  };
  return { setup, replica };
}

export const payloads = (entries: readonly Entry[]): number => entries.filter((entry) => entry.data.length > 0).length;

type TestMember = ReturnType<typeof makeReplica>;

/** Starts the replicas 1, 2 and 3 on one clock, and lets replica 1 lead. The test may change `links`. */
export async function startThree(limits: Partial<ReplicaLimits> = {}, preVote = true) {
  const cluster = await startReplicas([1, 1, 1], limits, preVote);
  return { ...cluster, members: cluster.members as [TestMember, TestMember, TestMember] };
}

/** Starts a replica for each priority, with the ids from 1 on, and lets replica 1 lead. All know the priorities. */
export async function startReplicas(
  priorities: readonly number[],
  limits: Partial<ReplicaLimits> = {},
  preVote = true,
  followsPriorities = false,
  confirmsLeader = false,
) {
  const clock = new ManualClock();
  const links = { latencyMs: 0, isCut: (_: Message) => false };
  const ids = priorities.map((_, i) => BigInt(i + 1));
  const members = priorities.map((priority, i) =>
    makeReplica(limits, ids, {
      id: BigInt(i + 1),
      clock,
      checkQuorum: true,
      preVote,
      priority,
      followsPriorities,
      confirmsLeader,
    }),
  );
  const send = (messages: readonly Message[]) => {
    for (const message of messages.filter((one) => !links.isCut(one)))
      clock.setTimer(links.latencyMs, () => members[Number(message.to) - 1]?.replica.receive(message));
  };
  for (const { replica } of members) {
    replica.network = { ...replica.network, send };
    for (const [i, id] of ids.entries()) replica.priorities.learn(id, priorities[i]);
    replica.start();
  }
  await clock.settleAsync();
  members[0]?.replica.withNode((node) => node.campaign());
  await clock.advanceAsync(heartbeatMs);
  /** Returns the leader that each member knows. */
  const leaders = () => members.map(({ replica }) => replica.leader);
  const member = (id: number) => members[id - 1] as TestMember;
  return { clock, links, members, member, leaders };
}
