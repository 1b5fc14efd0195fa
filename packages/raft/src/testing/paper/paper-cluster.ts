import { assert } from '../../assert.ts';
import { ConfChangeTransition, createConfChangeV2, parseConfChanges } from '../../conf-change.ts';
import type { RaftConfig } from '../../core/config.ts';
import type { RaftError } from '../../errors.ts';
import type { Message } from '../../message.ts';
import { LocalCluster } from '../local-cluster.ts';
import { Peer } from './peer.ts';

export interface PaperClusterInit {
  /** The servers, each with the terms of its log, beginning with index 1. */
  readonly logs: Readonly<Record<number, readonly number[]>>;
  /** The terms of servers whose current term is not that of their last entry. */
  readonly terms?: Readonly<Record<number, number>>;
  readonly commits?: Readonly<Record<number, number>>;
  /** The voters; all servers by default. */
  readonly voters?: readonly bigint[];
  readonly learners?: readonly bigint[];
  readonly options?: Partial<RaftConfig>;
  /** Additional options of single servers. */
  readonly optionsOf?: (id: bigint) => Partial<RaftConfig>;
}

/** Creates empty logs for the servers 1 to n. */
export function emptyLogs(count: number): Record<number, number[]> {
  return Object.fromEntries(Array.from({ length: count }, (_, i) => [i + 1, []]));
}

/** Servers with the logs that the paper's figures show, on a network that can be partitioned. */
export class PaperCluster extends LocalCluster {
  declare readonly nodes: Map<bigint, Peer>;
  private readonly crashed = new Map<bigint, Peer>();
  /** Groups of servers that can communicate only with each other; undefined without a partition. */
  private groups: readonly (readonly bigint[])[] | undefined;

  constructor(init: PaperClusterInit) {
    super(0);
    const ids = Object.keys(init.logs).map(BigInt);
    const learners = init.learners ?? [];
    const voters = init.voters ?? ids.filter((id) => !learners.includes(id));
    for (const id of ids) {
      const number = Number(id);
      const options = { ...init.options, ...init.optionsOf?.(id) };
      const log = init.logs[number] ?? [];
      const term = init.terms?.[number] ?? log.at(-1) ?? 0;
      const commit = init.commits?.[number] ?? 0;
      this.nodes.set(id, new Peer(id, { log, term, commit, voters, learners, options }));
    }
  }

  /** Creates the servers 1 to `count` with empty logs, and elects server 1. */
  static withLeader(count: number, init: Omit<PaperClusterInit, 'logs'> = {}): PaperCluster {
    const cluster = new PaperCluster({ logs: emptyLogs(count), ...init });
    cluster.elect(1n);
    return cluster;
  }

  override node(id: bigint): Peer {
    const node = this.nodes.get(id);
    assert(node !== undefined, 'the server is up');
    return node;
  }

  get all(): Peer[] {
    return [...this.nodes.values()];
  }

  // Network.

  /** Partitions the network. Only servers of the same group can communicate; a server without a group is isolated. */
  partition(...groups: readonly (readonly bigint[])[]): void {
    this.groups = groups;
  }

  isolate(...ids: readonly bigint[]): void {
    this.partition([...this.nodes.keys(), ...this.crashed.keys()].filter((id) => !ids.includes(id)));
  }

  heal(): void {
    this.groups = undefined;
  }

  override deliver(message: Message): void {
    const { groups } = this;
    const connected =
      groups === undefined || groups.some((group) => group.includes(message.from) && group.includes(message.to));
    if (connected && this.nodes.has(message.to)) super.deliver(message);
  }

  /** Ends filtering, and returns the list that collects all messages from now on. */
  record(): Message[] {
    const sent: Message[] = [];
    this.filter = (message) => {
      sent.push(message);
      return false;
    };
    return sent;
  }

  /** Ends filtering and delivers the filtered messages. Those for which `choose` returns false are lost. */
  release(choose: (message: Message) => boolean = () => true): void {
    this.filter = () => false;
    for (const message of this.filtered.splice(0)) if (choose(message)) this.deliver(message);
    this.settle();
  }

  // Servers.

  crash(id: bigint): void {
    this.crashed.set(id, this.node(id));
    this.nodes.delete(id);
  }

  restart(id: bigint): Peer {
    const peer = this.crashed.get(id);
    assert(peer !== undefined, 'the server is down');
    this.crashed.delete(id);
    peer.restart();
    this.nodes.set(id, peer);
    return peer;
  }

  /** Advances the clocks of all or of some servers. */
  tick(ticks = 1, ids?: readonly bigint[]): void {
    for (let i = 0; i < ticks; i++) {
      for (const node of this.all) if (ids === undefined || ids.includes(node.id)) node.raw.tick();
      this.settle();
    }
  }

  override elect(id: bigint): Peer {
    super.elect(id);
    assert(this.node(id).state === 'StateLeader', 'it wins');
    return this.node(id);
  }

  /** Starts an election, which the server may lose. */
  campaign(id: bigint): void {
    super.elect(id);
  }

  propose(id: bigint, text: string): RaftError | undefined {
    const error = this.node(id).propose(text);
    this.settle();
    return error;
  }

  /** Proposes a change such as `v4 r1 l5`: add a voter, remove a server, add a learner. */
  change(id: bigint, changes: string, transition: ConfChangeTransition = ConfChangeTransition.Auto): void {
    this.node(id).raw.proposeConfChange(createConfChangeV2({ transition, changes: parseConfChanges(changes) }));
    this.settle();
  }

  /** Returns all servers that consider themselves leader. */
  get leaders(): bigint[] {
    return this.all.filter(({ state }) => state === 'StateLeader').map(({ id }) => id);
  }
}
