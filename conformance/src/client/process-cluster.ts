import { type Client, type ConnectOptions, connect } from '@quorate/client';
import { type ServerKind, waitUntil } from '@quorate/harness';
import { ClientProxy, PeerNetwork } from '@quorate/testing/network';
import { Cluster } from '../support/cluster.ts';
import type { ClusterMember } from '../support/cluster-member.ts';
import type { Scenario, ScenarioCluster, ScenarioMember } from './scenario.ts';

const startMs = 60_000;

/** A member that runs in a process of its own. */
class ProcessMember implements ScenarioMember {
  readonly name: string;
  readonly endpoint: string;
  readonly member: ClusterMember;
  readonly proxy: ClientProxy;
  private readonly network: PeerNetwork;

  constructor(member: ClusterMember, proxy: ClientProxy, network: PeerNetwork) {
    this.name = member.name;
    this.endpoint = `http://127.0.0.1:${proxy.port}`;
    this.member = member;
    this.proxy = proxy;
    this.network = network;
  }

  async kill(): Promise<void> {
    await this.member.kill();
  }

  async start(): Promise<void> {
    this.member.start();
    // Unlike a call, the health check needs no user.
    await waitUntil(
      `${this.name} to be healthy`,
      startMs,
      async () => (await this.member.server?.isHealthy()) === true,
    );
  }

  cutOff(): void {
    this.proxy.block();
    this.network.isolate(this.name, 'both');
  }

  resetClients(): void {
    this.proxy.reset();
  }

  /** Stops the process without ending it. */
  suspend(): void {
    this.member.server?.child.signal('SIGSTOP');
  }

  resume(): void {
    this.member.server?.child.signal('SIGCONT');
  }
}

/** Three members of one kind, each in its own process. */
export class ProcessCluster implements ScenarioCluster {
  readonly members: readonly ProcessMember[];
  private readonly cluster: Cluster;
  private readonly network: PeerNetwork;
  private readonly clients: Client[] = [];

  private constructor(cluster: Cluster, members: readonly ProcessMember[], network: PeerNetwork) {
    this.cluster = cluster;
    this.members = members;
    this.network = network;
  }

  static async start(kind: ServerKind, directory: string, flags: Scenario['flags'] = {}): Promise<ProcessCluster> {
    const network = new PeerNetwork();
    const extraArgs = () => Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
    const cluster = await Cluster.start({ kinds: [kind, kind, kind], directory, network, extraArgs });
    const members: ProcessMember[] = [];
    for (const member of cluster.members) {
      members.push(new ProcessMember(member, await ClientProxy.open(member.clientPort), network));
    }
    return new ProcessCluster(cluster, members, network);
  }

  async leader(): Promise<ProcessMember> {
    const leader = await this.cluster.waitLeader();
    return this.members.find(({ member }) => member === leader) as ProcessMember;
  }

  reconnect(): void {
    for (const { proxy } of this.members) proxy.unblock();
    this.network.heal();
  }

  readonly replaceAll = async (): Promise<void> => {
    const { cluster } = this;
    for (const { member } of this.members) {
      await cluster.addRunningMember(member.kind);
      await cluster.remove(member);
    }
  };

  connect({ endpoints, ...options }: ConnectOptions & { readonly endpoints?: readonly string[] } = {}): Client {
    const client = connect(endpoints ?? this.members.map(({ endpoint }) => endpoint), options);
    this.clients.push(client);
    return client;
  }

  logTails(): string {
    return this.cluster.logTails();
  }

  async close(): Promise<void> {
    await Promise.all(this.clients.map((client) => client.close()));
    await Promise.all(this.members.map(({ proxy }) => proxy.close()));
    await this.cluster.close();
  }
}
