/// <reference lib="esnext.disposable" preserve="true" />

import { CodedError, describeValue, isRecord, type OptionRules, optionRules, readOptions } from '@quorate/base';
import { type Client, type ConnectOptions, connect } from '@quorate/client';
import { goBooleans } from '@quorate/text-formats';
import { MemoryDisk, type RunningMember, startQuorate } from 'quorate';
import { MemberProcess, MemberStarts } from './member-starts.ts';
import { ClientProxy } from './network/client-proxy.ts';
import { PeerNetwork } from './network/peer-network.ts';
import { type ReservedPorts, reservePorts } from './network/ports.ts';
import { waitUntil } from './network/wait-until.ts';

/** The options of {@link startTestCluster}. */
export interface TestClusterOptions {
  /** The number of members. The default is 1. */
  readonly members?: number;
  /**
   * Flags of the server, by their names without the leading dashes, for example `{ 'quota-backend-bytes': 1_000_000 }`.
   */
  readonly flags?: Readonly<Record<string, string | number | boolean>>;
}

/** Short intervals, because a test should not wait long for a new leader. */
const defaultFlags = { 'heartbeat-interval': 20, 'election-timeout': 200 } as const;
const leaderWaitMs = 10_000;

/** The cluster sets these flags for each member. */
const ownFlags = [
  'name',
  'initial-cluster',
  'initial-advertise-peer-urls',
  'advertise-client-urls',
  'listen-client-urls',
  'listen-peer-urls',
];

const { integer, optional, where } = optionRules;
const rules: OptionRules<TestClusterOptions> = {
  members: optional(integer(1)),
  flags: optional(where('an object', isRecord)),
};
const optionError = (message: string): CodedError => new CodedError('embed/option', message);

/** Checks the options, and returns the flags that all members have. */
function commonFlags(options: TestClusterOptions): NonNullable<TestClusterOptions['flags']> {
  readOptions(options, rules, optionError);
  const { flags = {} } = options;
  const own = ownFlags.find((name) => name in flags);
  if (own !== undefined) throw optionError(`a test cluster sets the flag ${own} itself`);
  // The cluster stands for a server, which compacts only if its flags say so. A test must see the same NOSPACE.
  const hasAutopilot = goBooleans[String(flags.autopilot)] === true;
  return { ...defaultFlags, ...(!hasAutopilot && { 'auto-compaction-retention': 0 }), ...flags };
}

interface MemberPorts {
  readonly client: number;
  readonly peer: number;
}

/** A member of a test cluster. Its data is in memory, and survives a kill and a restart. */
export class TestMember {
  readonly name: string;
  /** The address for clients. The address stays the same for the whole test. */
  readonly endpoint: string;
  private readonly proxy: ClientProxy;
  private readonly network: PeerNetwork;
  private readonly starts: MemberStarts;
  private readonly launch: (signal: AbortSignal) => Promise<RunningMember>;
  private memberId: bigint | undefined;
  private stopped: Promise<unknown> = Promise.resolve();

  /** @internal */
  constructor(
    name: string,
    proxy: ClientProxy,
    network: PeerNetwork,
    starts: MemberStarts,
    launch: (signal: AbortSignal) => Promise<RunningMember>,
  ) {
    this.name = name;
    this.endpoint = `http://127.0.0.1:${proxy.port}`;
    this.proxy = proxy;
    this.network = network;
    this.starts = starts;
    this.launch = launch;
  }

  get isRunning(): boolean {
    return this.process?.hasFailed === false;
  }

  /** @throws Error while the member is not running */
  get id(): bigint {
    if (!this.isRunning || this.memberId === undefined) throw new Error(`${this.name} is not running`);
    return this.memberId;
  }

  get isLeader(): boolean {
    return this.process?.running?.isLeader === true;
  }

  private get process(): MemberProcess | undefined {
    return this.starts.processes.get(this.name);
  }

  /**
   * Starts the member, for the first time or after a stop. Resolves when the member serves clients, or at once if the
   * member cannot reach a quorum. If this start completes the quorum, the call also waits until the members that were
   * started earlier serve clients.
   */
  async start(): Promise<void> {
    if (!this.isRunning)
      this.starts.processes.set(this.name, new MemberProcess((signal) => this.launchAfterStop(signal)));
    await this.starts.waitIfQuorum();
  }

  private async launchAfterStop(signal: AbortSignal): Promise<RunningMember> {
    await this.stopped;
    const running = await this.launch(signal);
    this.memberId = running.memberId;
    this.network.identify(running.memberId.toString(16), this.name);
    return running;
  }

  private async end(graceful: boolean): Promise<void> {
    const stopping = this.process?.stop(graceful);
    this.starts.processes.delete(this.name);
    this.stopped = Promise.allSettled([this.stopped, stopping]);
    await stopping;
  }

  /**
   * Stops the member as an operator does. The member transfers the leadership and completes active requests before it
   * stops.
   */
  async stop(): Promise<void> {
    await this.end(true);
  }

  /** Closes all connections of the member at once, as if its process were killed. */
  async kill(): Promise<void> {
    this.proxy.reset();
    await this.end(false);
  }

  /**
   * Separates the member from its clients and from the other members. Neither side is notified. The connections stay
   * open, but transfer no data.
   */
  cutOff(): void {
    this.proxy.block();
    this.cutOffFromMembers();
  }

  /** Separates the member from the other members only. */
  cutOffFromMembers(): void {
    this.starts.isolated.add(this.name);
    this.network.isolate(this.name, 'both');
  }

  /** Closes the connections of all clients. They can connect again at once. */
  resetClients(): void {
    this.proxy.reset();
  }

  /** Restores the network for this member and for all other members that were cut off. */
  reconnect(): void {
    this.proxy.unblock();
    this.starts.isolated.clear();
    this.network.heal();
  }

  /** @internal */
  async close(): Promise<void> {
    await Promise.all([this.kill(), this.proxy.close()]);
  }
}

/** A cluster in this process, for tests. */
export class TestCluster implements AsyncDisposable {
  readonly members: readonly TestMember[];
  private readonly network: PeerNetwork;
  private readonly ports: ReservedPorts;
  private readonly clients: Client[] = [];

  /** @internal */
  constructor(members: readonly TestMember[], network: PeerNetwork, ports: ReservedPorts) {
    this.ports = ports;
    this.members = members;
    this.network = network;
  }

  /** The client addresses of all members, including stopped members. */
  get endpoints(): readonly string[] {
    return this.members.map(({ endpoint }) => endpoint);
  }

  /** Creates a client, which is closed with the cluster. */
  connect(options?: ConnectOptions): Client {
    const client = connect(this.endpoints, options);
    this.clients.push(client);
    return client;
  }

  /** Waits until the members have a leader, and returns the leader. */
  async leader(): Promise<TestMember> {
    let leaders: readonly TestMember[] = [];
    await waitUntil('one leader', leaderWaitMs, () => {
      // A member that was cut off still takes itself for the leader for a while.
      leaders = this.members.filter(({ isLeader }) => isLeader);
      return leaders.length === 1;
    });
    return leaders[0] as TestMember;
  }

  /** Transfers the leadership to the member `to`, or to any other member if `to` is omitted. */
  async moveLeader(to?: TestMember): Promise<TestMember> {
    if (to !== undefined && !this.members.includes(to))
      throw optionError(`the argument of moveLeader must be a member of this cluster, not ${describeValue(to)}`);
    const leader = await this.leader();
    const target = to ?? this.members.find((member) => member !== leader && member.isRunning);
    if (target === undefined) throw new Error('no other member is running');
    if (target === leader) return leader;
    const client = connect(leader.endpoint);
    try {
      await client.maintenance.moveLeader(target.id);
    } finally {
      await client.close();
    }
    return target;
  }

  /** Stops all members at once and closes the clients that {@link connect} has created. */
  async stop(): Promise<void> {
    await Promise.all([...this.clients.splice(0), ...this.members].map((one) => one.close()));
    await this.network.close();
    await this.ports.release();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }
}

/**
 * Starts a cluster with free ports and all data in memory. Resolves when the cluster serves clients.
 *
 * ```ts
 * await using cluster = await startTestCluster({ members: 3 });
 * const client = cluster.connect();
 * await (await cluster.leader()).kill();
 * await client.put('a', '1');
 * ```
 */
export async function startTestCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  const flags = commonFlags(options);
  const network = new PeerNetwork();
  const count = options.members ?? 1;
  const reserved = await reservePorts(2 * count);
  const starts = new MemberStarts(count);
  const plans: { readonly name: string; readonly ports: MemberPorts; readonly peerUrl: string }[] = [];
  for (let i = 0; i < count; i++) {
    const [client, peer] = reserved.ports.slice(2 * i, 2 * i + 2) as [number, number];
    const name = `member-${i + 1}`;
    plans.push({ name, ports: { client, peer }, peerUrl: `http://127.0.0.1:${await network.add(name, peer)}` });
  }
  const initialCluster = plans.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',');
  const members = await Promise.all(
    plans.map(async ({ name, ports: { client, peer }, peerUrl }) => {
      const proxy = await ClientProxy.open(client);
      const disk = new MemoryDisk();
      return new TestMember(name, proxy, network, starts, (signal) =>
        startQuorate({
          disk,
          signal,
          clientUrls: [`http://127.0.0.1:${client}`],
          peerUrls: [`http://127.0.0.1:${peer}`],
          // A test causes its problems on purpose.
          quiet: true,
          // After a kill, calls that were active may still fail.
          onFatal: () => {},
          flags: {
            ...flags,
            name,
            'initial-cluster': initialCluster,
            'initial-advertise-peer-urls': peerUrl,
            'advertise-client-urls': `http://127.0.0.1:${proxy.port}`,
          },
        }),
      );
    }),
  );
  const cluster = new TestCluster(members, network, reserved);
  try {
    network.hidesMembers = true;
    await Promise.all(members.map((member) => member.start()));
    network.hidesMembers = false;
  } catch (error) {
    await cluster.stop();
    throw error;
  }
  return cluster;
}
