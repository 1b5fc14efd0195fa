import { emptyBytes, PeriodicTask } from '@quorate/base';
import type { RawNode } from '@quorate/raft';
import {
  entryBytesMax,
  identifyingDialer,
  type ListeningPeerTransport,
  makePeerTransport,
  type PeerDialer,
} from '@quorate/rafthttp';
import { DirectoryMonitor } from '../log/directory-monitor.ts';
import { Snapshotter } from '../log/snapshotter.ts';
import { InitialElectionTickAdvance } from '../loop/initial-election-tick-advance.ts';
import { failureNames } from '../loop/outcomes.ts';
import { Proposer } from '../loop/proposer.ts';
import { makeRaftNode } from '../loop/raft-node.ts';
import { Replica } from '../loop/replica.ts';
import { RequestIds } from '../loop/request-ids.ts';
import { LostLogGuard } from '../lost-log/lost-log-guard.ts';
import type { ListedMember } from '../lost-log/member-lists.ts';
import type { AppliedEvents } from './applied-events.ts';
import { CommandSender } from './calls/command-sender.ts';
import { MembershipCalls } from './calls/membership-calls.ts';
import { ClusterMonitor } from './cluster/cluster-monitor.ts';
import { type Description, describingHandler, fetchDescription, isOtherCluster } from './cluster/description.ts';
import { removedError } from './cluster/first-start.ts';
import { makeSpeedMonitor } from './cluster/make-speed-monitor.ts';
import { StateComparison } from './cluster/state-comparison.ts';
import { VersionUpgrade } from './cluster/version-upgrade.ts';
import { countCommands, EntryKind, entryEncoder } from './format/entries.ts';
import type { NodeContext, NodeLoop } from './node-context.ts';
import { loopMetrics } from './node-metrics.ts';
import { type NodeFiles, staleLogError } from './open-files.ts';
import { lostMajorityAdvice } from './replica-error.ts';
import { confChangeOf, Membership, raftIdOf } from './state/membership.ts';
import { machineInstanceOf, storedPositionOf } from './state/stored-position.ts';
import { UserStateMachine } from './state/user-state-machine.ts';
import { StreamSnapshots } from './stream-snapshots.ts';

/** The loop forgets a proposal or a read after this number of election timeouts. The library repeats them. */
const attemptElections = 5;
const compactEveryBytes = 4 * 1024 * 1024;
/** A machine may need long for a record of its snapshot, such as the first one of a query. */
const snapshotStallMs = 600_000;

/** Creates the parts of a node from its open files, and passes events between them. */
export class NodeParts {
  readonly state: UserStateMachine;
  readonly snapshotter: Snapshotter;
  readonly loop: NodeLoop;
  readonly guard: LostLogGuard;
  readonly commands: CommandSender;
  readonly changes: MembershipCalls;
  readonly monitor: ClusterMonitor;
  readonly policy: StreamSnapshots;
  private readonly comparison: StateComparison;
  private readonly context: NodeContext;
  private readonly files: NodeFiles;
  private readonly memberId: bigint;
  private readonly transport: ListeningPeerTransport;
  /** These run from the connection to the other nodes until the stop. */
  private readonly tasks: readonly { start(): void; stop(): void }[];
  private readonly onChange: () => void;
  /** The members that the transport knows; undefined while the node replays its log. */
  private connected: Membership | undefined;
  /**
   * The members that a restart would find. Only their removals disconnect a node, because until then its vote may be
   * needed.
   */
  private durable = new Membership([]);
  private isFlushDue = false;
  private sessionCount = 0;
  private appliedTerm = 0;
  private onReplayed = () => {};

  /** @param onChange is called when the role, the leader or the members may have changed */
  constructor(context: NodeContext, files: NodeFiles, onChange: () => void, events: AppliedEvents) {
    const { clock, disk, detailLogger: logger } = context.deps;
    const { settings, user, fail: onFatal } = context;
    const { directory, wal, snapshots, raftStorage } = files;
    this.context = context;
    this.files = files;
    this.onChange = onChange;
    this.memberId = raftIdOf(settings.id);
    const node = this.makeNode();
    const state: UserStateMachine = new UserStateMachine({
      user: { ...user, instanceOf: (cluster) => machineInstanceOf(cluster, files.identity.clusterId) },
      node,
      snapshots,
      onApplied: () => this.entriesApplied(),
      onRestored: () => {
        this.snapshotter.snapshotInstalled(state);
        events.restored(state.cluster.position);
      },
      onCommand: (command, position, result) => events.applied(command, position, result),
      onComparison: () => this.connected !== undefined && this.comparison.takeDigest(),
    });
    this.state = state;
    const isConnected = (id: bigint) => this.transport.activeSince(id) !== undefined;
    const policy = new StreamSnapshots(context, {
      state,
      node,
      snapshots,
      isConnected,
      withNode: (action) => this.loop.withNode(action),
    });
    this.policy = policy;
    this.snapshotter = new Snapshotter(
      { clock, logger, wal, snapshots, raftStorage, policy, onFatal, raftApplied: () => node.basicStatus().applied },
      { walsMax: 1, snapshotsMax: 5, compactEveryBytes },
      files.start.index,
    );
    this.loop = this.makeLoop(node);
    this.comparison = new StateComparison(context, { loop: this.loop, state, describe: () => this.describe() });
    this.guard = this.makeGuard();
    const { loop, guard } = this;
    const dialer = identifyingDialer(context.deps.sockets.dialer, { text: () => state.cluster.instance });
    const speed = makeSpeedMonitor(context, { loop, state, dialer });
    this.transport = this.makeTransport(dialer, () => speed.describe());
    loop.network = this.transport;
    this.commands = new CommandSender(context, { loop, state, guard });
    this.changes = new MembershipCalls(context, { loop, state, describe: () => this.describe() });
    this.monitor = new ClusterMonitor(context, {
      describe: () => this.describe(),
      hasLeader: () => loop.leader !== 0n,
      isRecovering: () => guard.isRecovering,
      isRestoring: () => state.isRestoring,
    });
    const upgrade = new VersionUpgrade(context, { loop, state, describe: () => this.describe() });
    const each = (task: { check(): Promise<void> }) =>
      new PeriodicTask(clock, settings.electionMs, () => task.check().catch(onFatal));
    this.tasks = [
      each(this.comparison),
      each(upgrade),
      guard,
      speed,
      new DirectoryMonitor({ clock, disk, directory, wal, onFatal }),
      new PeriodicTask(clock, settings.heartbeatMs, () => this.tick()),
      new PeriodicTask(clock, settings.heartbeatMs, () => this.saveAppliedIndex().catch(onFatal)),
      this.makeTickAdvance(),
    ];
  }

  /** Restores the machine and replays the log. Only then the node knows its cluster, and connects to the others. */
  async start(): Promise<void> {
    const { deps, user } = this.context;
    await this.loadState();
    user.checkRunning();
    this.loop.start();
    if (this.state.appliedIndex < this.loop.committedIndex) {
      await new Promise<void>((resolve) => {
        this.onReplayed = resolve;
      });
    }
    user.checkRunning();
    this.monitor.checkOptions();
    this.durable = this.state.cluster.membership;
    this.connectMembers();
    deps.sockets.serve(describingHandler(this.transport.handler, () => this.describe(), this.context.contacts));
    for (const task of this.tasks) task.start();
    this.commands.update();
    await this.monitor.start();
  }

  /**
   * The machine may have a wrong state from before this directory, or from a program without `storedPosition`. A
   * restore replaces that state, but a power loss can bring it back, because the machine need not sync. So the stored
   * position counts only once it has passed the position of that state.
   */
  private async loadState(): Promise<void> {
    const { start, isEmpty, raftStorage, snapshots } = this.files;
    const { machine } = this.context.user;
    const stored = storedPositionOf(machine);
    const mark = await snapshots.readPositionMark();
    if (typeof machine.storedPosition !== 'function') {
      if (mark !== undefined) await snapshots.removePositionMark();
    } else if (mark === undefined) await snapshots.setPositionMark(stored);
    const isAfterMark = mark !== undefined && (stored.instance !== mark.instance || stored.position > mark.position);
    await this.state.load(start, isAfterMark && !isEmpty ? raftStorage : undefined);
  }

  /** Stops all work at once. Resolves when no snapshot is being written. */
  async stop(): Promise<void> {
    for (const part of [...this.tasks, this.monitor, this.loop]) part.stop();
    this.connected = undefined;
    this.onReplayed();
    await Promise.allSettled([this.transport.stop(), this.snapshotter.stop(), this.saveAppliedIndex()]);
  }

  private async saveAppliedIndex(): Promise<void> {
    const { appliedIndex } = this.state;
    await this.loop.whenLogDurable();
    await this.files.applied.raise(appliedIndex);
  }

  private entriesApplied(): void {
    const { state, loop } = this;
    this.snapshotter.entriesApplied(state, loop);
    this.policy.entriesApplied();
    if (this.connected === undefined) {
      if (state.appliedIndex >= loop.committedIndex) this.onReplayed();
      return;
    }
    this.guard.entriesApplied();
    this.commands.update();
    this.dropFirstEntries();
    if (state.appliedTerm !== this.appliedTerm) this.onChange();
    this.appliedTerm = state.appliedTerm;
    const { membership, nodes } = state.cluster;
    if (membership === this.connected && nodes.all.length === this.sessionCount) return;
    this.sessionCount = nodes.all.length;
    this.flush();
    this.changes.update();
    this.connectMembers();
    this.onChange();
  }

  /** An empty node must start from a snapshot, because its machine need not have the initial state of the cluster. */
  private dropFirstEntries(): void {
    this.snapshotter.dropThrough(this.state.instanceIndex, this.state, this.loop);
  }

  /**
   * A commit index is synced only with the next entry. This adds one, so that a restart knows which nodes have run or
   * were removed.
   */
  private flush(): void {
    const { membership } = this.state.cluster;
    const onDurable = () => {
      if (membership !== this.connected) return;
      this.durable = membership;
      this.connectMembers(membership);
    };
    this.isFlushDue = false;
    this.loop.propose(EntryKind.flush, emptyBytes, {
      applied: () => void this.loop.whenLogDurable().then(onDurable).catch(this.context.fail),
      failed: () => {
        this.isFlushDue = true;
      },
    });
  }

  private roleChanged(): void {
    if (this.connected === undefined) return;
    this.commands.leaderChanged();
    this.changes.update();
    this.onChange();
  }

  private tick(): void {
    if (this.isFlushDue) this.flush();
    this.dropFirstEntries();
    this.commands.tick();
    this.changes.tick();
    if (this.commands.hasSession) void this.changes.maybePromote();
    this.onChange();
  }

  private connectMembers(membership = this.state.cluster.membership): void {
    this.connected = membership;
    const unlisted = this.files.identity.firstPeers.filter(({ id }) => membership.get(id) === undefined);
    for (const { id, url } of [...unlisted, ...membership.current]) this.transport.setPeer(raftIdOf(id), [url]);
    for (const { id, stage } of this.durable.all) if (stage === 'removed') this.transport.removePeer(raftIdOf(id));
  }

  private stopAfterRemoval(): void {
    this.changes.removed();
    this.context.fail(removedError(this.context.settings.id));
  }

  private describe(): Description {
    const { id, url, cluster, clusterId } = this.files.identity;
    const { instance, membership, nodes, position } = this.state.cluster;
    const served = nodes.all.map(({ member }) => member);
    const initial = instance === undefined && this.files.identity.isFounder ? this.state.initialDigest : undefined;
    const machine = { position, version: this.context.settings.version, initial, digest: this.comparison.digest };
    return {
      cluster,
      clusterId,
      instance,
      id,
      url,
      members: membership.all,
      served,
      unconfirmed: this.countUnconfirmed(),
      ...machine,
    };
  }

  /** A crash loses the latest commit index, so only a leader can tell whether the last entries are committed. */
  private countUnconfirmed(): number {
    const { raftStorage } = this.files;
    const first = Math.max(this.loop.committedIndex + 1, raftStorage.firstIndex());
    const end = raftStorage.lastIndex() + 1;
    if (this.loop.leader !== 0n || first >= end) return 0;
    return countCommands(raftStorage.entries(first, end, Number.POSITIVE_INFINITY));
  }

  lastEntry(): { term: number; index: number } {
    const { raftStorage } = this.files;
    const index = raftStorage.lastIndex();
    return { term: raftStorage.term(index), index };
  }

  private makeNode(): RawNode {
    const { random, detailLogger: logger } = this.context.deps;
    const { electionMs, heartbeatMs } = this.context.settings;
    const { identity, raftStorage } = this.files;
    const appliesAfterSync = typeof this.context.user.machine.storedPosition === 'function';
    const node = makeRaftNode(
      { random, logger, raftStorage },
      { memberId: this.memberId, electionMs, heartbeatMs, preVote: true, stepDownOnRemoval: true, appliesAfterSync },
    );
    if (identity.isFounder && raftStorage.lastIndex() === 0) {
      const changes = identity.firstPeers.map((peer) => confChangeOf({ ...peer, stage: 'voter' }));
      node.bootstrap(changes.map(({ nodeId, context }) => ({ id: nodeId, context })));
    }
    return node;
  }

  private makeLoop(node: RawNode): NodeLoop {
    const { deps, settings, user, fail: onFatal } = this.context;
    const { clock, logger } = deps;
    const { electionMs, heartbeatMs } = settings;
    const { wal: log, raftStorage } = this.files;
    const metrics = loopMetrics(this.context.metrics);
    const timeoutMs = attemptElections * electionMs;
    const ids = new RequestIds(this.memberId, clock.wallMs());
    return new Replica(
      {
        clock,
        logger,
        metrics,
        node,
        raftStorage,
        log,
        onFatal,
        slices: user.slices,
        machine: this.state,
        snapshotter: this.snapshotter,
        proposer: new Proposer(
          { clock, logger, metrics, ids, encoder: entryEncoder, failures: failureNames },
          { requestTimeoutMs: timeoutMs, requestBytesMax: entryBytesMax },
        ),
        onRoleChange: () => this.roleChanged(),
      },
      {
        electionMs,
        heartbeatMs,
        preVote: true,
        readTimeoutMs: timeoutMs,
        priority: this.context.settings.leaderPriority,
      },
    );
  }

  private makeGuard(): LostLogGuard {
    const { deps, settings, fail: onFatal } = this.context;
    const { raftStorage, logStatus, logStatusFile, identity } = this.files;
    return new LostLogGuard(
      {
        clock: deps.clock,
        logger: deps.logger,
        raftStorage,
        logStatus,
        logStatusFile,
        onFatal,
        memberId: this.memberId,
        replica: this.loop,
        members: () => listedMembers(this.describe()),
        firstPeers: listedMembers({
          members: identity.firstPeers.map((peer) => ({ ...peer, stage: 'voter' })),
          served: [],
        }),
        fetchMembers: async (url, timeoutMs) => {
          const description = await fetchDescription(deps, url, timeoutMs);
          return isOtherCluster(description, this.describe()) ? undefined : listedMembers(description);
        },
        onComplete: () => this.commands.update(),
      },
      {
        electionMs: settings.electionMs,
        dataDir: settings.dataDir,
        peerUrls: settings.peers.filter(({ id }) => id !== settings.id).map(({ url }) => url),
        advice:
          'Start the missing nodes. If one is lost for good and the others have a leader, call removeMember for it. ' +
          `If a majority has lost its directories, stop all nodes. ${lostMajorityAdvice}`,
        conflictAdvice: `Stop all nodes, and find the directory with the right data. ${lostMajorityAdvice}`,
        staleLogError: () => staleLogError(settings),
      },
    );
  }

  private makeTransport(dialer: PeerDialer, speed: () => string): ListeningPeerTransport {
    const { deps, settings, metrics } = this.context;
    const { loop, guard, policy } = this;
    return makePeerTransport(
      { clock: deps.clock, logger: deps.detailLogger, metrics, dialer },
      { peerUrls: [settings.url], limits: { snapshotStallMs } },
      {
        memberId: this.memberId,
        clusterId: BigInt(this.files.identity.clusterId),
        isRemoved: (id) => this.durable.withRaftId(id)?.stage === 'removed',
        receive: (message) => guard.receive(message),
        receiveSnapshot: async (message, chunks) => {
          await policy.receive(message, chunks);
          if (!guard.receive(message)) throw new Error('too many messages wait');
        },
        openSnapshot: (message) => policy.open(message),
        reportUnreachable: (id) => loop.withNode((node) => node.reportUnreachable(id)),
        reportRefused: (id) => loop.peerRefused(id),
        reportSnapshot: (id, status) => loop.withNode((node) => node.reportSnapshot(id, status)),
        removedByPeer: () => this.stopAfterRemoval(),
        speed,
      },
    );
  }

  private makeTickAdvance(): InitialElectionTickAdvance {
    const { clock, detailLogger: logger } = this.context.deps;
    const { electionMs, heartbeatMs } = this.context.settings;
    const { loop, state, changes, memberId } = this;
    return new InitialElectionTickAdvance(
      {
        clock,
        logger,
        memberId,
        isSoleMember: () => state.cluster.membership.current.length === 1,
        activePeers: () => state.cluster.membership.current.filter(({ id }) => changes.isConnected(id)).length - 1,
        hasLeader: () => loop.leader !== 0n,
        advance: (ticks) => loop.advanceTicks(ticks),
      },
      { electionMs, heartbeatMs, initialElectionTickAdvance: true },
    );
  }
}

function listedMembers({ members, served }: Pick<Description, 'members' | 'served'>): ListedMember[] {
  return members
    .filter(({ stage }) => stage !== 'removed')
    .map(({ id, url, stage }) => ({
      id: raftIdOf(id),
      peerUrls: [url],
      isLearner: stage !== 'voter',
      hasServed: served.includes(id),
    }));
}
