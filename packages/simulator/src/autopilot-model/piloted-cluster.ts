import { latin1FromBytes, latin1ToBytes, type Random } from '@quorate/base';
import { between, chance, pick, type SimulatedDisk, sourceOf } from '@quorate/simulated-io';
import { SimulatedCluster, type SimulationDeps } from '../cluster/simulated-cluster.ts';
import type { SimulatedNode } from '../member/simulated-node.ts';
import { defaultScenario } from '../scenario-file.ts';
import { History } from './history.ts';

export const disturbanceMsMax = 3_000;
export const electionMs = 500;
export const quotaBytes = 512 * 1024;
/** The last node is never a member. */
const nodeCount = 6;

/** A cluster whose members run the autopilot and keep their flags for life, with the faults that pass by themselves. */
export class PilotedCluster {
  readonly cluster: SimulatedCluster;
  readonly random: Random;
  founders: readonly SimulatedNode[];
  /** The cluster whose writes must survive. A new disk belongs to it. */
  history: History;
  /** The nodes that should be voters. */
  readonly members: SimulatedNode[];
  /** Without a token members keep their ids, and none joins. */
  readonly hasToken: boolean;
  /** A member that lags needs a snapshot. */
  readonly hasShortLogs: boolean;
  readonly learnersMax: number;
  readonly checks: Record<string, number> = {};
  isCalm = false;
  private readonly commonFlags: readonly string[];
  private readonly histories = new WeakMap<SimulatedDisk, History>();
  /** A message of an earlier process can arrive after its disk has begun another history. */
  private readonly formerHistories = new WeakMap<SimulatedDisk, { history: History; endedMs: number }>();

  constructor(seed: number, deps: SimulationDeps) {
    const random = sourceOf(seed, 'autopilot');
    this.random = random;
    const network = { latencyMs: 0.3, jitterMs: pick(random, [0.5, 10]), loss: 0, duplication: 0, reorders: false };
    this.hasShortLogs = chance(random, 0.5);
    const compactEveryEntries = Array(nodeCount).fill(this.hasShortLogs ? 10 : 1_000);
    const flags = Array(nodeCount).fill([]);
    const scenario = { ...defaultScenario(nodeCount), seed, members: nodeCount, network, compactEveryEntries, flags };
    this.cluster = new SimulatedCluster(scenario, deps);
    this.history = new History('the first cluster', this.cluster.violations);
    this.cluster.checkersOf = ({ disk }) => this.historyOf(disk);
    this.cluster.onReceived = (from, to, senderOpenedMs) => {
      const former = this.formerHistories.get(from);
      const sender = former !== undefined && senderOpenedMs < former.endedMs ? former.history : this.historyOf(from);
      const receiver = this.historyOf(to);
      if (sender !== receiver) this.check('two clusters', false, `a member of ${sender.name} acts in ${receiver.name}`);
    };
    this.founders = this.cluster.nodes.slice(0, pick(random, [1, 2, 3, 3, 3, 3, 4]));
    this.members = [...this.founders];
    this.hasToken = this.founders.length < 3 || chance(random, 0.85);
    this.learnersMax = pick(random, [1, 2]);
    this.commonFlags = [
      ...['--autopilot', '--heartbeat-interval=100', `--election-timeout=${electionMs}`],
      ...[`--quota-backend-bytes=${quotaBytes}`, `--max-learners=${this.learnersMax}`],
      ...[`--snapshot-count=${this.hasShortLogs ? 20 : 10_000}`, '--snapshot-catchup-entries=5'],
    ];
    for (const node of this.cluster.nodes) this.configure(node, this.hasToken ? 'secret' : undefined);
  }

  /** A node that is no founder either has the flags of the founders, as in a StatefulSet, or names one of them. */
  configure(node: SimulatedNode, token: string | undefined, moreFlags: readonly string[] = []): void {
    const { founders } = this;
    const where =
      founders.includes(node) || chance(this.random, 0.5)
        ? `--initial-cluster=${founders.map(({ name, url }) => `${name}=${url}`)}`
        : `--join=${pick(this.random, founders).url}`;
    node.flags = [...this.commonFlags, where, ...moreFlags];
    const sign = (text: string) => latin1FromBytes(this.cluster.deps.sha1(latin1ToBytes(token + text)));
    node.joinToken = token === undefined ? undefined : { sign, verify: (text, signature) => sign(text) === signature };
  }

  historyOf(disk: SimulatedDisk): History {
    const history = this.histories.getOrInsertComputed(disk, () => this.history);
    return history;
  }

  /** Lets the disk of a node begin another history. */
  assign({ disk }: SimulatedNode, history: History): void {
    this.formerHistories.set(disk, { history: this.historyOf(disk), endedMs: this.cluster.scheduler.nowMs });
    this.histories.set(disk, history);
  }

  /** Gives a stopped node an empty disk. */
  replaceVolume(node: SimulatedNode, history: History): SimulatedDisk {
    node.wipe();
    this.assign(node, history);
    return node.disk;
  }

  /** The operator has chosen another history, and names these founders in the flags from now on. */
  continueWith(history: History, founders: readonly SimulatedNode[]): void {
    this.history = history;
    this.founders = [...founders];
  }

  /** Stops a node after a power loss, and returns its disk. */
  stop(node: SimulatedNode): SimulatedDisk {
    this.cluster.stopNode(node);
    node.recover('synced');
    return node.disk;
  }

  check(checker: string, holds: boolean, text: string): void {
    this.checks[checker] = (this.checks[checker] ?? 0) + 1;
    if (!holds) this.cluster.violations.push({ checker, text });
  }

  /**
   * Tells whether every member serves with an instance id, and lists exactly the members, as voters that have served.
   */
  isWhole(): boolean {
    const { members } = this;
    return members.every(({ isServing, member }) => {
      const listed = member?.cluster.voters.filter(({ clientUrls }) => clientUrls.length > 0) ?? [];
      const isListed = (node: SimulatedNode) => listed.some(({ id }) => id === node.member?.memberId);
      const hasId = member?.peerRequestHandler.instance.text()?.includes('/') === true;
      return isServing && hasId && member?.cluster.members.length === members.length && members.every(isListed);
    });
  }

  /** Waits until the cluster is whole, and each member has stored what any has applied now. */
  async settle(): Promise<void> {
    const { members } = this;
    await this.until(() => this.isWhole());
    const index = Math.max(...members.map(({ member }) => member?.appliedIndex() ?? 0));
    await this.until(() => members.every(({ member }) => (member?.appliedIndex() ?? 0) >= index));
    await Promise.race([
      Promise.allSettled(members.map(({ member }) => member?.store.backend.commit())),
      this.cluster.scheduler.delay(5_000),
    ]);
    await this.until(() => this.isWhole());
  }

  /** @returns false after the time limit */
  async until(condition: () => boolean, limitMs = Number.POSITIVE_INFINITY): Promise<boolean> {
    const { scheduler } = this.cluster;
    const endMs = scheduler.nowMs + limitMs;
    while (!condition() && scheduler.nowMs < endMs) await scheduler.delay(50);
    return condition();
  }

  /** Cuts links, and pauses and crashes nodes, for some seconds. */
  async disturb(): Promise<void> {
    const { random, cluster } = this;
    const { scheduler, network } = cluster;
    for (let count = pick(random, [0, 1, 3, 6]); count > 0 && !this.isCalm; count--) {
      await scheduler.delay(between(random, 0, 1_500));
      const node = (chance(random, 0.4) ? cluster.leader() : undefined) ?? pick(random, this.members);
      const untilMs = scheduler.nowMs + between(random, 100, disturbanceMsMax);
      const kind = pick(random, ['isolate', 'isolate', 'link', 'pause', 'crash', 'crash at the disk'] as const);
      cluster.trace.add('nemesis', `${kind} ${node.name}`);
      const others = cluster.nodes.filter((other) => other !== node);
      const how = pick(random, ['drop', 'clog'] as const);
      const unreachable = kind === 'isolate' ? others : kind === 'link' ? [pick(random, others)] : [];
      network.cutBetween([node], unreachable, how, untilMs);
      if (kind === 'pause') node.pause(untilMs);
      else if (kind === 'crash') node.crash('by the nemesis');
      else if (kind === 'crash at the disk') this.crashAtDisk(node, 30);
    }
  }

  crashAtDisk(node: SimulatedNode, operationsMax: number, pathSuffix?: string): void {
    const skip = Math.floor(between(this.random, 0, operationsMax));
    node.disk.plannedFaults.push({ operation: 'any', skip, pathSuffix, fault: 'crash' });
  }
}
