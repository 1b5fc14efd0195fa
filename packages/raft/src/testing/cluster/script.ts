import { ReadOnlyOption } from '../../core/config.ts';
import { emptyConfiguration } from '../../tracker/configuration.ts';
import type { ClusterEvent } from './cluster-event.ts';
import { LEADER_TICKS } from './lease-clock.ts';
import type { SeededRandom } from './seeded-random.ts';
import type { SimulatedCluster } from './simulated-cluster.ts';
import { isUpToDate } from './simulated-disk.ts';

/**
 * Creates sequences of events that are too unlikely to occur at random, because they need many steps in the right
 * order. An example is a partitioned leader with a successor that commits entries. The events between these steps are
 * still random.
 */
export type ScriptItem = ClusterEvent | Exchange;

/** These nodes work and exchange messages until nothing is left to do, or until the number of events is reached. */
export interface Exchange {
  readonly kind: 'exchange';
  readonly nodes: readonly number[];
  eventsLeft: number;
}

function exchange(nodes: readonly number[], events: number): Exchange {
  return { kind: 'exchange', nodes, eventsLeft: events };
}

/** Returns the next event of an exchange; undefined when it has ended. */
export function drawExchange(
  { nodes }: Exchange,
  cluster: SimulatedCluster,
  random: SeededRandom,
): ClusterEvent | undefined {
  const busy = nodes.filter((node) => cluster.node(node)?.hasWork());
  if (busy.length > 0 && random.chance(0.6)) return { kind: 'work', node: random.pick(busy) };
  const count = nodes.length * nodes.length;
  const start = random.below(count);
  for (let i = 0; i < count; i++) {
    const at = (start + i) % count;
    const from = nodes[Math.floor(at / nodes.length)] as number;
    const to = nodes[at % nodes.length] as number;
    if (cluster.network.waiting(from, to) > 0) return { kind: 'deliver', from, to, place: 0 };
  }
  return busy.length > 0 ? { kind: 'work', node: random.pick(busy) } : undefined;
}

export class ScriptWriter {
  private readonly cluster: SimulatedCluster;
  private readonly random: SeededRandom;

  constructor(cluster: SimulatedCluster, random: SeededRandom) {
    this.cluster = cluster;
    this.random = random;
  }

  private get isLeaseBased(): boolean {
    return this.cluster.setup.options.readOnlyOption === ReadOnlyOption.LeaseBased;
  }

  /**
   * Partitions a leader, alone or with a few nodes. It gets entries that it cannot commit, and the others can elect
   * another leader.
   */
  split(leader: number): ScriptItem[] {
    const { random } = this;
    const { nodes } = this.cluster.setup;
    const { incoming, outgoing } = this.cluster.node(leader)?.raft?.tracker.config ?? emptyConfiguration;
    const voters = [...incoming].map(Number);
    if (this.isLeaseBased && voters.length > 2 && random.chance(0.7)) return this.isolateVoter(leader, voters);
    if (voters.length > 2 && random.chance(0.2)) return this.transfer(leader, voters);
    const ally = nodes.find((node) => node !== leader && (!voters.includes(node) || voters.length > 4));
    if (outgoing.size === 0 && voters.length > 2 && ally !== undefined && random.chance(0.2)) {
      return this.splitJointConfiguration(leader, ally, voters);
    }
    // The group is smaller than a majority; in a joint configuration it may be a majority of the new half, which is not
    // sufficient.
    const count = outgoing.size > 0 && random.chance(0.5) ? (voters.length >> 1) + 1 : (voters.length - 1) >> 1;
    const few = new Set([leader, ...voters.slice(0, count).filter(() => random.chance(0.4))]);
    const group = nodes.filter((node) => few.has(node));
    const others = nodes.filter((node) => !few.has(node));
    const oneWay = random.chance(0.3);
    const [from, to] = oneWay && random.chance(0.5) ? [others, group] : [group, others];
    return [
      { kind: 'cut', from, to, oneWay },
      { kind: 'propose', node: leader, count: 1 + random.below(3) },
      ...this.election(others, leader),
    ];
  }

  /**
   * Blocks messages from the leader to one voter, whose election timeout then ends. The lease of the other nodes must
   * prevent an election.
   */
  private isolateVoter(leader: number, voters: readonly number[]): ScriptItem[] {
    const { random } = this;
    const { nodes, options } = this.cluster.setup;
    const isolated = random.pick(voters.filter((node) => node !== leader));
    const connected = nodes.filter((node) => node !== isolated);
    const others = nodes.filter((node) => node !== leader);
    const forget: ScriptItem[] = random.chance(0.5) ? others.map((node) => ({ kind: 'forget', node })) : [];
    const script: ScriptItem[] = [{ kind: 'cut', from: [leader], to: [isolated], oneWay: true }];
    for (let i = 0; i < 2 * options.electionTick; i++) {
      script.push({ kind: 'tick', node: leader, times: LEADER_TICKS }, exchange(connected, 60), ...forget);
      for (const node of others) script.push({ kind: 'tick', node, times: 1 });
      script.push(exchange(others, 60), { kind: 'read', node: leader, again: false });
    }
    return script;
  }

  /** Transfers the leadership and blocks all messages to the old leader, so that it does not know. */
  private transfer(leader: number, voters: readonly number[]): ScriptItem[] {
    const others = this.cluster.setup.nodes.filter((node) => node !== leader);
    const to = this.random.pick(voters.filter((node) => node !== leader));
    return [
      exchange(this.cluster.setup.nodes, 60),
      { kind: 'transfer', node: leader, to },
      { kind: 'work', node: leader },
      { kind: 'deliver', from: leader, to, place: 0 },
      { kind: 'cut', from: others, to: [leader], oneWay: true },
      exchange(others, 60),
      { kind: 'read', node: leader, again: false },
      { kind: 'work', node: leader },
    ];
  }

  /**
   * The leader enters a joint configuration whose new half is the leader and one other node. The other voters, a
   * majority of the old half, have stored the change but are partitioned before they know that it is committed. They
   * elect a leader with the old configuration.
   */
  private splitJointConfiguration(leader: number, ally: number, voters: readonly number[]): ScriptItem[] {
    const others = voters.filter((node) => node !== leader && node !== ally);
    const changes = [...others.map((node) => `r${node}`), `v${ally}`].join(' ');
    const script: ScriptItem[] = [
      exchange(this.cluster.setup.nodes, 60),
      { kind: 'change', node: leader, how: 'explicit', changes },
      { kind: 'work', node: leader },
    ];
    for (const other of others) {
      script.push({ kind: 'deliver', from: leader, to: other, place: 0 }, { kind: 'work', node: other });
      script.push({ kind: 'deliver', from: other, to: leader, place: 0 });
    }
    script.push({ kind: 'cut', from: others, to: [leader, ally], oneWay: false }, exchange([leader, ally], 60));
    script.push(...this.election(others, leader), { kind: 'read', node: leader, again: false });
    script.push(exchange([leader, ally], 20));
    return script;
  }

  /**
   * Starts an election, usually by the node with the longest log. In lease-based clusters the leases must end first.
   */
  election(nodes: readonly number[], leader: number | undefined): ScriptItem[] {
    const script: ScriptItem[] = [];
    const candidates = nodes.filter((node) => this.cluster.node(node)?.raft?.isPromotable());
    if (candidates.length === 0) return script;
    if (this.isLeaseBased) {
      for (let i = 0; i < 2 * this.cluster.setup.options.electionTick; i++) {
        if (leader !== undefined) script.push({ kind: 'tick', node: leader, times: LEADER_TICKS });
        for (const node of nodes) script.push({ kind: 'tick', node, times: 1 });
        script.push(exchange(nodes, 60));
        if (leader !== undefined) script.push({ kind: 'read', node: leader, again: false });
      }
    } else {
      for (const node of nodes) script.push({ kind: 'forget', node });
      script.push({
        kind: 'campaign',
        node: this.random.chance(0.7) ? this.longest(candidates) : this.random.pick(candidates),
      });
    }
    script.push(exchange(nodes, 60));
    return script;
  }

  private longest(nodes: readonly number[]): number {
    const last = (node: number) => this.cluster.node(node)?.raft?.log.lastEntryId() ?? { term: 0, index: 0 };
    return nodes.reduce((best, node) => (isUpToDate(last(best), last(node)) ? best : node));
  }
}
