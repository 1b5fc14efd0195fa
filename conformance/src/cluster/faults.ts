import { nextBelow, type Random } from '@quorate/base';
import { sleep } from '@quorate/harness';
import type { Cluster } from '../support/cluster.ts';
import type { ClusterMember } from '../support/cluster-member.ts';

const QUIET_MS_MAX = 2500;
const DOWN_MS_MAX = 2500;
const RECOVERY_MS_MAX = 500;

/** Kills and restarts members of a cluster, and sometimes replaces one by a new member without data. */
export class Faults {
  kills = 0;
  replacements = 0;
  /** The injected faults, for error reports. */
  readonly events: string[] = [];
  private readonly cluster: Cluster;
  private readonly random: Random;

  constructor(cluster: Cluster, random: Random) {
    this.cluster = cluster;
    this.random = random;
  }

  /** Injects faults until `endMs`, then starts every member. */
  async run(endMs: number): Promise<void> {
    // Every round begins with these two faults.
    const first = [() => this.killLeader(), () => this.replaceMember()];
    while (Date.now() < endMs) {
      await sleep(nextBelow(this.random, QUIET_MS_MAX));
      await (first.shift() ?? this.drawFault())();
    }
    this.startAll();
  }

  private drawFault(): () => Promise<void> {
    const form = nextBelow(this.random, 100);
    if (form < 45) return () => this.killSome(1);
    if (form < 65) return () => this.killLeader();
    if (form < 75) return () => this.killSome(2 + nextBelow(this.random, this.cluster.members.length - 1));
    if (form < 85) return () => this.killWhileStarting();
    return () => this.replaceMember();
  }

  private note(text: string): void {
    this.events.push(`${new Date().toISOString().slice(11, 23)} ${text}`);
  }

  private startAll(): void {
    for (const member of this.cluster.members) if (!member.isRunning) member.start();
  }

  private drawMembers(count: number): ClusterMember[] {
    const left = [...this.cluster.members];
    return Array.from({ length: count }, () => left.splice(nextBelow(this.random, left.length), 1)).flat();
  }

  private async kill(members: readonly ClusterMember[]): Promise<void> {
    this.note(`kill ${members.map(({ name }) => name).join(', ')}`);
    this.kills += members.length;
    await Promise.all(members.map((member) => member.kill()));
  }

  private async killSome(count: number): Promise<void> {
    await this.kill(this.drawMembers(count));
    await sleep(nextBelow(this.random, DOWN_MS_MAX));
    this.startAll();
  }

  private async killLeader(): Promise<void> {
    const leader = await this.cluster.leader();
    if (leader === undefined) return;
    await this.kill([leader]);
    await sleep(nextBelow(this.random, DOWN_MS_MAX));
    this.startAll();
  }

  /** Kills the member again during its start. */
  private async killWhileStarting(): Promise<void> {
    const members = this.drawMembers(1);
    await this.kill(members);
    this.startAll();
    await sleep(nextBelow(this.random, RECOVERY_MS_MAX));
    await this.kill(members);
    this.startAll();
  }

  private async replaceMember(): Promise<void> {
    const [member] = this.drawMembers(1);
    if (member === undefined) return;
    // The other members must have a quorum, because this fault affects the data of one member only.
    await this.cluster.waitHealthy();
    await this.kill([member]);
    this.note(`${member.name} is replaced`);
    this.replacements++;
    await this.cluster.replace(member);
    this.note(`${member.name} runs as a new member`);
  }
}
