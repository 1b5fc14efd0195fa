import { join } from 'node:path';
import type { ServerKind } from '@quorate/harness';
import { type PeerNetwork, type ReservedPorts, reservePorts } from '@quorate/testing/network';
import type { ClusterMember, MemberConfig } from './cluster-member.ts';
import { waitFor } from './wait-for.ts';

export interface GroupOptions {
  /** The parent of the data directories. */
  readonly directory: string;
  /** The first members have their data directories in these directories instead. */
  readonly volumes?: readonly string[];
  /** With a network, each member advertises the URL of a proxy. */
  readonly network?: PeerNetwork | undefined;
  /** Each member logs to NAME.log in the directory. */
  readonly hasLogFiles?: boolean;
  /** A name is this prefix and a number. The default is `node`. */
  readonly namePrefix?: string;
}

const LEADER_TIMEOUT_MS = 60_000;

export const initialCluster = (members: readonly ClusterMember[]): string =>
  `--initial-cluster=${members.map(({ name, peerUrl }) => `${name}=${peerUrl}`)}`;

/**
 * Gives the members of a scenario their names, ports and directories, and ends their processes. The members may belong
 * to several clusters. Each subclass decides how they find each other.
 */
export class MemberGroup<Member extends ClusterMember> {
  readonly directory: string;
  /** All prepared members, also those that have never run or were removed. */
  readonly prepared: Member[] = [];
  private readonly groupOptions: GroupOptions;
  private readonly newMember: (config: MemberConfig, index: number) => Member;
  private readonly reserved: ReservedPorts[] = [];

  constructor(newMember: (config: MemberConfig, index: number) => Member, options: GroupOptions) {
    this.newMember = newMember;
    this.groupOptions = options;
    this.directory = options.directory;
  }

  get running(): Member[] {
    return this.prepared.filter((member) => member.isRunning);
  }

  /** Prepares the ports, the directory and the proxy of a member, but does not start it. */
  async prepareMember(kind: ServerKind): Promise<Member> {
    const { directory, volumes, network, hasLogFiles, namePrefix = 'node' } = this.groupOptions;
    // Another test must not take the ports of a member that is down.
    const reserved = await reservePorts(2);
    const index = this.reserved.push(reserved) - 1;
    const name = `${namePrefix}${index + 1}`;
    const [clientPort, peerPort] = reserved.ports as [number, number];
    const peerUrl = `http://127.0.0.1:${(await network?.add(name, peerPort)) ?? peerPort}`;
    const dataDir = join(volumes?.[index] ?? directory, name);
    const logFile = hasLogFiles ? join(directory, `${name}.log`) : undefined;
    const member = this.newMember({ name, kind, dataDir, clientPort, peerPort, peerUrl, logFile }, index);
    this.prepared.push(member);
    return member;
  }

  /** Returns the member with the highest term that reports itself as the leader; undefined when there is none. */
  async leader(among: readonly Member[] = this.running): Promise<Member | undefined> {
    const statuses = await Promise.all(among.map((member) => member.status()));
    const term = Math.max(0, ...statuses.map((status) => status?.term ?? 0));
    const found = statuses.findIndex((status) => status?.term === term && status.leaderId === status.memberId);
    return among[found];
  }

  waitLeader(among?: readonly Member[]): Promise<Member> {
    return waitFor('a leader', LEADER_TIMEOUT_MS, () => this.leader(among));
  }

  /** Returns the ends of all logs, for the report of a failure. */
  logTails(): string {
    return this.prepared.map((member) => member.logTail()).join('\n');
  }

  /** Stops all members with SIGTERM, so that their output is complete. */
  async stop(): Promise<void> {
    await Promise.all(this.prepared.map((member) => member.stop()));
    await this.close();
  }

  async close(): Promise<void> {
    for (const member of this.prepared) member.connection.close();
    await Promise.all(this.prepared.map((member) => member.kill()));
    await this.groupOptions.network?.close();
    await Promise.all(this.reserved.splice(0).map(({ release }) => release()));
  }
}
