import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Child, PeerNetwork, type ServerKind, SmallVolume, sleep, waitUntil } from '@quorate/harness';
import { Cluster, snapshotArgs } from '../support/cluster.ts';
import type { ClusterMember } from '../support/cluster-member.ts';
import { beginFault } from './faults.ts';
import type { Figures } from './figures.ts';
import type { Step } from './schedule.ts';

export interface SiteOptions {
  readonly kinds: readonly ServerKind[];
  readonly hasAutopilot: boolean;
  readonly directory: string;
  /** The path of the program `go/twinload`. */
  readonly loadCommand: string;
}

/** What happened to one cluster in one step. */
export interface Outcome extends Figures {
  readonly calls: number;
  /** The failures, counted by client and error. */
  readonly causes: Readonly<Record<string, number>>;
  /** What must never happen, such as a doubled write. */
  readonly problems: readonly string[];
}

const RECOVERY_TIMEOUT_MS = 90_000;
const VOLUME_MEBIBYTES = 2048;

/** A cluster with its network and its clients. */
export class Site {
  readonly cluster: Cluster;
  private readonly network: PeerNetwork;
  private readonly volumes: readonly SmallVolume[];
  private readonly options: SiteOptions;
  private readonly load: Child;
  /** A replacement changes the order of the cluster's own list. */
  private readonly members: readonly ClusterMember[];
  private tallies = 0;

  private constructor(cluster: Cluster, network: PeerNetwork, volumes: readonly SmallVolume[], options: SiteOptions) {
    this.cluster = cluster;
    this.network = network;
    this.volumes = volumes;
    this.options = options;
    this.members = [...cluster.members];
    const endpoints = this.members.map(({ endpoint }) => endpoint);
    this.load = new Child(options.loadCommand, endpoints);
  }

  static async start(options: SiteOptions): Promise<Site> {
    const { kinds, directory } = options;
    const tokenFile = join(directory, 'token');
    writeFileSync(tokenFile, 'the token of the twin test');
    const autopilotArgs = options.hasAutopilot ? ['--autopilot', `--join-token-file=${tokenFile}`] : [];
    // After the longer faults, a member catches up from a snapshot.
    const extraArgs = (kind: ServerKind) => [
      ...snapshotArgs(kind, 100, 50),
      ...(kind === 'quorate' ? autopilotArgs : []),
    ];
    const network = new PeerNetwork();
    const volumes = await Promise.all(kinds.map(() => SmallVolume.mount('ext4', VOLUME_MEBIBYTES)));
    const paths = volumes.map(({ path }) => path);
    const cluster = await Cluster.start({ kinds, directory, volumes: paths, network, extraArgs, hasLogFiles: true });
    return new Site(cluster, network, volumes, options);
  }

  private get isMixed(): boolean {
    return new Set(this.options.kinds).size > 1;
  }

  /** Chooses the leader, and waits until all clients work. Returns the problems since the previous step. */
  async prepare(step: Step): Promise<readonly string[]> {
    if (this.isMixed) await this.cluster.moveLeader(this.members[step.leaderIndex] as ClusterMember);
    return (await this.settle()).problems;
  }

  async run(step: Step): Promise<Outcome> {
    const { cluster, network } = this;
    const leader = await cluster.waitLeader();
    const ranked = [leader, ...this.members.filter((member) => member !== leader)];
    const { hasAutopilot, kinds } = this.options;
    const volumeOf = (member: ClusterMember) => this.volumes[this.members.indexOf(member)] as SmallVolume;
    const repairsItself = hasAutopilot && kinds.every((kind) => kind === 'quorate');
    const term = await this.term();
    const ends = [];
    for (const fault of step.faults)
      ends.push(await beginFault(fault, { cluster, network, volumeOf, ranked, repairsItself }));
    await sleep(step.durationMs);
    await Promise.all(ends.map((end) => end()));
    const { exits, problems } = await this.recover();
    const tally = await this.settle();
    const names = ranked.map(({ name, kind }) => (this.isMixed ? `${name} (${kind})` : name)).join(', ');
    return {
      ...tally,
      causes: { [`ranks: ${names}`]: 1, ...tally.causes, ...exits },
      problems: [...tally.problems, ...problems],
      elections: (await this.term()) - term,
    };
  }

  private async term(): Promise<number> {
    const statuses = await Promise.all(this.members.map((member) => member.status()));
    return Math.max(...statuses.map((status) => status?.term ?? 0));
  }

  /**
   * Waits until all members vote and serve. Like a supervisor, it starts members that exit, and returns their exits.
   * Each fault restarts the members that it has ended, so an exit of Quorate is a problem.
   */
  private async recover(): Promise<{ exits: Record<string, number>; problems: string[] }> {
    const exits: Record<string, number> = {};
    const problems: string[] = [];
    const isRecovered = async (): Promise<boolean> => {
      for (const member of this.members.filter(({ isRunning }) => !isRunning)) {
        const exit = `${member.name} exits: ${member.server?.logTail(1).slice(0, 300)}`;
        exits[exit] = (exits[exit] ?? 0) + 1;
        if (member.kind === 'quorate') problems.push(`${member.name} has exited by itself:\n${member.logTail()}`);
        member.start();
      }
      const statuses = await Promise.all(this.members.map((member) => member.status()));
      if (statuses.some((status) => status?.isLearner !== false)) return false;
      return (await Promise.all(this.members.map((member) => member.isHealthy()))).every(Boolean);
    };
    await waitUntil('all members to serve again', RECOVERY_TIMEOUT_MS, isRecovered, 200);
    await this.cluster.updateIds();
    return { exits, problems };
  }

  private async settle(): Promise<Omit<Outcome, 'elections'>> {
    const index = this.tallies++;
    const lines = () => this.load.stdout.split('\n').slice(0, -1);
    this.load.process.stdin.write('\n');
    if (await this.load.waitForOutput(() => lines().length > index, RECOVERY_TIMEOUT_MS)) {
      return JSON.parse(lines()[index] as string);
    }
    throw new Error(`the clients do not report (exit: ${this.load.exit}): ${this.load.stderr.slice(-2000)}`);
  }

  /** Stops the clients, and returns the differences between the members. */
  async compareMembers(): Promise<string[]> {
    await this.load.stop();
    return this.cluster.compareHashes();
  }

  async close(): Promise<void> {
    await this.load.stop();
    await this.cluster.close();
    await Promise.all(this.volumes.map((volume) => volume.close()));
  }
}
