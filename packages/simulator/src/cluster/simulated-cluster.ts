import { CodedError, type CrashMode } from '@quorate/base';
import type { Entry, Message } from '@quorate/raft';
import {
  Network,
  type RunSteps,
  Scheduler,
  type SimulatedDisk,
  sourceOf,
  Trace,
  type TraceDigest,
  type TraceListener,
} from '@quorate/simulated-io';
import { type PasswordHashing, Passwords, SimpleTokens } from 'quorate/parts';
import { Agreement, type MemberState } from '../checkers/agreement.ts';
import { Elections } from '../checkers/elections.ts';
import type { Violation } from '../history/history.ts';
import { type DownCause, SimulatedNode } from '../member/simulated-node.ts';
import { InexactReports } from '../network/inexact-reports.ts';
import { type PeerNetworks, peerClientOf, redialMs, SimulatedPeerNetwork } from '../network/simulated-peer-network.ts';
import type { Scenario } from '../scenario.ts';
import { SuspectNodes } from './suspect-nodes.ts';

/** The functions that a simulation needs from outside. None of them depends on time or chance. */
export interface SimulationDeps {
  readonly runSteps: RunSteps;
  readonly digest: () => TraceDigest;
  readonly sha1: (bytes: Uint8Array) => Uint8Array;
  readonly sha256: () => { update(bytes: Uint8Array): void; finish(): Uint8Array };
  readonly onTrace?: TraceListener;
}

/** Stores passwords as plain text and takes no time, because the simulator does not test bcrypt. */
const plaintextHashing: PasswordHashing = {
  hash: async (password) => `plain ${password}`,
  hashNow: (password) => `plain ${password}`,
  compare: async (password, hash) => hash === `plain ${password}`,
  digest: (text) => text,
};

const tokenTtlMs = 300_000;
/** The time after which a node whose member failed starts again. */
const restartMs = 500;

/** Defines how a node recovers from its next crash. */
interface Recovery {
  mode: CrashMode;
  downMs: number;
}

/** Sees what the member of each node does. */
export interface NodeObserver {
  sent(node: SimulatedNode, message: Message): void;
  applied(node: SimulatedNode, entry: Entry): void;
  opened(node: SimulatedNode): void;
  started?(node: SimulatedNode): void;
  wentDown?(node: SimulatedNode, cause: DownCause): void;
}

/** A cluster of simulated nodes in one network, on one scheduler. */
export class SimulatedCluster {
  readonly scheduler: Scheduler;
  readonly trace: Trace;
  readonly network: Network;
  readonly nodes: SimulatedNode[] = [];
  readonly agreement = new Agreement();
  readonly elections = new Elections();
  readonly violations: Violation[] = [];
  /** Counts the ends of processes, by kind. */
  readonly downCounts = new Map<string, number>();
  /** Counts the situations that the run has reached. */
  readonly situations = new Map<string, number>();
  observer: NodeObserver | undefined;
  /** Nodes with a corrupted disk. Their members may fail, and an administrator replaces them. */
  readonly corruptedNodes = new Set<SimulatedNode>();
  /** Those corrupted nodes that do not detect the corruption. */
  readonly suspectNodes = new SuspectNodes();
  /**
   * Nodes whose member is about to join. Until it is open it may fail because it cannot reach the others; then it
   * starts again.
   */
  readonly joiningNodes = new Set<SimulatedNode>();
  /** Nodes whose member is being removed. The member may learn this at any time. */
  readonly leavingNodes = new Set<SimulatedNode>();
  /** The cluster calls it when the member of a corrupted node has failed. */
  onCorruptedNodeDown: (node: SimulatedNode) => void = () => {};
  /** The cluster calls it with every message between members, before it sends the message. */
  onSent: (message: Message) => void = () => {};
  /** The cluster calls it with the disks of the two members whenever one accepts a raft message of the other. */
  onReceived: (from: SimulatedDisk, to: SimulatedDisk, senderOpenedMs: number) => void = () => {};
  onHealing: (node: SimulatedNode) => void = () => {};
  /** Returns the checkers for the member of a node. They differ where the nodes run several clusters. */
  checkersOf: (node: SimulatedNode) => Pick<SimulatedCluster, 'agreement' | 'elections'> = () => this;
  private readonly peerNetworks: PeerNetworks = new Map();
  private readonly stoppedNodes = new Set<SimulatedNode>();
  private readonly scenario: Scenario;
  private readonly prefix: string;
  readonly deps: SimulationDeps;
  private readonly recoveries = new Map<SimulatedNode, Recovery>();
  private readonly initialStates = new Map<SimulatedNode, MemberState>();

  /** @param previous an earlier cluster. The new one continues in its time and network, with other node names. */
  constructor(scenario: Scenario, deps: SimulationDeps, previous?: SimulatedCluster) {
    this.scenario = scenario;
    this.deps = deps;
    this.scheduler = previous?.scheduler ?? new Scheduler(deps.runSteps);
    this.trace = previous?.trace ?? new Trace(deps.digest(), () => this.scheduler.nowMs, deps.onTrace);
    const { scheduler, trace } = this;
    const random = sourceOf(scenario.seed, 'network');
    this.network = previous?.network ?? new Network({ scheduler, trace, random }, scenario.network);
    if (previous === undefined)
      this.network.isSeparated = (from, to) => this.suspectNodes.isolates(from, to, this.nodes);
    this.prefix = previous === undefined ? 'm' : 'n';
    for (let index = 0; index < scenario.members; index++) this.nodes.push(this.makeNode(index));
    const initial = this.nodes.map(({ name, url }) => `${name}=${url}`).join(',');
    for (const node of this.nodes) this.setFlags(node, [`--initial-cluster=${initial}`]);
  }

  /** Sets the flags of a node, in addition to those of the scenario. */
  setFlags(node: SimulatedNode, flags: readonly string[]): void {
    node.flags = [...flags, ...(this.scenario.flags[node.index] ?? [])];
  }

  private makeNode(index: number): SimulatedNode {
    const { scenario, deps, network } = this;
    const nodeAt = (url: string) => this.nodes.find((node) => node.url === url);
    return new SimulatedNode(
      {
        scheduler: this.scheduler,
        trace: this.trace,
        seed: scenario.seed,
        tuning: {
          walShape: { segmentBytes: scenario.walSegmentBytes[index] ?? 65_536 },
          compactEveryEntries: scenario.compactEveryEntries[index] ?? 1_000,
          windowBytesMin: scenario.limits?.windowBytesMin,
          watchLimits: scenario.watchLimits[index],
          shrinkSlackBytes: 32_768,
        },
        memberDepsOf: (node, clock, random) => ({
          connect: (source) => {
            const openedMs = this.scheduler.nowMs;
            return new SimulatedPeerNetwork(
              network,
              node,
              source,
              nodeAt,
              this.peerNetworks,
              {
                maySend: (message) => this.checkMessage(node, message),
                received: (from, to) => this.onReceived(from, to, openedMs),
              },
              scenario.hasInexactReports === true ? new InexactReports(clock, random) : undefined,
            );
          },
          peerClient: peerClientOf(network, node, nodeAt, scenario.trial?.name.startsWith('etcd-') === true),
          resolver: { resolve: (host) => Promise.reject(new CodedError('dns/not-found', `no such host: ${host}`)) },
          tokens: new SimpleTokens({ clock, random }, tokenTtlMs),
          passwords: new Passwords(plaintextHashing),
          sha1: deps.sha1,
          sha256: deps.sha256,
          onApplied: (entry, error) => {
            this.observer?.applied(node, entry);
            const now = memberStateOf(node);
            const initial = this.initialStates.get(node);
            const { agreement } = this.checkersOf(node);
            if (this.suspectNodes.has(node)) agreement.passed(node.name, entry.index);
            else if (now !== undefined && initial !== undefined)
              agreement.applied(node.name, this.scheduler.nowMs, entry, { ...now, error }, initial);
          },
        }),
        onStart: (node) => this.observer?.started?.(node),
        onHealing: (node) => this.onHealing(node),
        onMemberOpen: (node) => {
          this.observer?.opened(node);
          const now = memberStateOf(node);
          if (now !== undefined) this.initialStates.set(node, now);
          const terms = node.member?.logTerms();
          if (terms !== undefined && !this.corruptedNodes.has(node))
            this.checkersOf(node).elections.opened(node.name, terms);
        },
        onDown: (node, cause) => this.nodeWentDown(node, cause),
      },
      {
        name: `${this.prefix}${index}`,
        index,
        speed: scenario.disks[index] ?? { syncMs: 1, otherMs: 0.1 },
        skew: { rate: scenario.clockRates[index] ?? 1, wallOffsetMs: 0 },
      },
    );
  }

  /**
   * Checks a message and returns whether the node may send it. While a disk is corrupted, a second vote or leader is
   * not a violation.
   */
  private checkMessage(node: SimulatedNode, message: Message): boolean {
    if (this.corruptedNodes.size === 0) this.checkersOf(node).elections.sent(message);
    if (!this.suspectNodes.maySend(node, message)) return false;
    this.observer?.sent(node, message);
    this.onSent(message);
    return true;
  }

  count(situation: string): void {
    this.situations.set(situation, (this.situations.get(situation) ?? 0) + 1);
  }

  /** Until its disk is wiped, the node may have other data than it was given. */
  markSuspect(node: SimulatedNode): void {
    this.trace.add(node.name, 'is suspect');
    this.corruptedNodes.add(node);
    this.suspectNodes.add(node);
  }

  /** The disk of the node is empty now. */
  markHealthy(node: SimulatedNode): void {
    this.corruptedNodes.delete(node);
    this.suspectNodes.remove(node);
  }

  /** Sets how the node recovers from its next crash. */
  planRecovery(node: SimulatedNode, mode: CrashMode, downMs: number): void {
    this.recoveries.set(node, { mode, downMs });
  }

  /** Crashes a node if it runs, and restarts it after `downMs`. */
  crashNode(node: SimulatedNode, mode: CrashMode, downMs: number): void {
    if (!node.isAlive) return;
    this.planRecovery(node, mode, downMs);
    node.crash('planned');
  }

  /** Stops the node until {@link startNode}. */
  stopNode(node: SimulatedNode): void {
    this.stoppedNodes.add(node);
    node.expectFailure();
    node.crash('stopped');
  }

  /** Starts the node, and restarts it after every crash. */
  startNode(node: SimulatedNode): void {
    this.stoppedNodes.delete(node);
    node.start();
  }

  private nodeWentDown(node: SimulatedNode, cause: DownCause): void {
    this.observer?.wentDown?.(node, cause);
    this.downCounts.set(cause.kind, (this.downCounts.get(cause.kind) ?? 0) + 1);
    const isCorrupted = this.corruptedNodes.has(node);
    // A member that finds two different hashes cannot tell which one is correct.
    const isMisled = cause.code === 'member/inconsistent' && this.suspectNodes.mayExplainDifference(node);
    const isMoving = this.leavingNodes.has(node) || (this.joiningNodes.has(node) && !cause.wasOpen);
    const isExpectedFailure = cause.isExpected || isCorrupted || isMoving || isMisled;
    if (cause.kind === 'fatal' && (cause.isProgrammingError === true || !isExpectedFailure)) {
      this.violations.push({ checker: 'fatal', text: `${node.name} failed: ${cause.text}` });
    }
    if (cause.kind === 'fatal' && isCorrupted) this.onCorruptedNodeDown(node);
    const { mode, downMs } = this.recoveries.get(node) ?? { mode: 'torn', downMs: restartMs };
    this.recoveries.delete(node);
    const { processNumber } = node;
    // A machine without power closes no connection and refuses none.
    if (cause.kind === 'fatal' || mode === 'process') this.refuseUntilRestart(node);
    this.scheduler.after(downMs, () => {
      if (node.isAlive || node.processNumber !== processNumber || this.stoppedNodes.has(node)) return;
      node.recover(mode);
      node.start();
    });
  }

  /** The refusals arrive after the last messages of the process, and do not pass a cut link. */
  private refuseUntilRestart(node: SimulatedNode): void {
    const { network, nodes } = this;
    const { processNumber } = node;
    const isDown = () => !node.isAlive && node.processNumber === processNumber;
    this.redialWhile(isDown, () => {
      for (const other of nodes.filter(({ name, isAlive }) => isAlive && !network.isCut(name, node.name)))
        network.sendSegment(node.name, other.name, () => this.peerNetworks.get(other)?.refusedBy(node));
    });
  }

  /**
   * A proxy before a running node closes and refuses the connections of these callers. With `passesOutgoing` the
   * messages of the node still reach the callers, as single requests do.
   */
  refuse(node: SimulatedNode, callers: readonly SimulatedNode[], forMs: number, passesOutgoing = false): void {
    const { network, scheduler } = this;
    const untilMs = scheduler.nowMs + forMs;
    for (const caller of callers) {
      network.cut(caller.name, node.name, 'drop', untilMs);
      if (!passesOutgoing) network.cut(node.name, caller.name, 'drop', untilMs);
      this.redialWhile(
        () => scheduler.nowMs < untilMs && network.isCut(caller.name, node.name),
        () => this.peerNetworks.get(caller)?.refusedBy(node),
      );
    }
  }

  private redialWhile(isRefusing: () => boolean, refuse: () => void): void {
    if (!isRefusing()) return;
    refuse();
    this.scheduler.after(redialMs, () => this.redialWhile(isRefusing, refuse));
  }

  leader(): SimulatedNode | undefined {
    let found: SimulatedNode | undefined;
    for (const node of this.nodes) {
      const { member } = node;
      if (!node.isAlive || member === undefined || !member.isLeader()) continue;
      if (found?.member === undefined || member.appliedTerm() >= found.member.appliedTerm()) found = node;
    }
    return found;
  }

  /** Returns whether all members run, one leads, and all have applied the same index. */
  isSettled(): boolean {
    let applied: number | undefined;
    let leaders = 0;
    for (const { isServing, member } of this.nodes) {
      if (!isServing || member === undefined) return false;
      applied ??= member.appliedIndex();
      if (member.appliedIndex() !== applied) return false;
      if (member.isLeader()) leaders++;
    }
    return leaders === 1;
  }

  /** Describes the state of each member in one line. */
  describe(): string {
    const one = ({ name, isAlive, isServing, member }: SimulatedNode) => {
      const state = isServing ? 'serves' : isAlive ? 'starts' : 'down';
      return `${name} ${state} applied ${member?.appliedIndex()}${member?.isLeader() ? ' leads' : ''}`;
    };
    return this.nodes.map(one).join(', ');
  }
}

function memberStateOf({ member }: SimulatedNode): MemberState | undefined {
  if (member === undefined) return undefined;
  const { voters, learners } = member.configuration();
  return {
    revision: member.revision(),
    authRevision: member.authRevision(),
    configuration: `${idsOf(voters)} and learners ${idsOf(learners)}`,
  };
}

function idsOf(ids: readonly bigint[]): string {
  return `[${ids
    .map((id) => id.toString(16))
    .sort()
    .join(' ')}]`;
}
