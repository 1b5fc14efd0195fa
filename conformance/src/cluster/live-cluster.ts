import { SeededRandom } from '@quorate/base';
import { removeScratchDir, type ServerKind, scratchDir, sleep, waitUntil } from '@quorate/harness';
import { Cluster } from '../support/cluster.ts';
import type { ClusterMember } from '../support/cluster-member.ts';
import type { Report } from '../support/report.ts';
import { checkData, checkMembers } from './checks.ts';
import { WatchLog } from './watch-log.ts';
import { WriteRecorder } from './write-recorder.ts';
import { Writer } from './writer.ts';

const WRITERS = 3;
const WRITER_PAUSE_MS = 15;
const WRITES_PER_LEADER = 150;
/**
 * The maximum time that a writer may be without a response. It covers a lost call (3 s), a repeated election and a busy
 * machine.
 */
const GAP_MS_MAX = 12_000;
/** The maximum time for which a member may reject requests during a leader change. */
const ONE_CALL_MS_MAX = 8000;
const RETRY_MS = 50;

export interface LiveClusterOptions {
  readonly kinds: readonly ServerKind[];
  readonly underTest: ServerKind;
  readonly seed: number;
  readonly keep: boolean;
  readonly extraArgs?: (kind: ServerKind) => readonly string[];
}

/** A cluster with clients that write and watch all the time, whatever happens to its members. */
export class LiveCluster {
  readonly name: string;
  readonly cluster: Cluster;
  readonly report: Report;
  readonly underTest: ServerKind;
  private readonly directory: string;
  private readonly keep: boolean;
  private readonly recorder = new WriteRecorder();
  private readonly watchers: WatchLog[] = [];
  private readonly writing: Promise<void>[];
  private stopping = false;
  private putsMade = 0;
  /** Members that clients must not use now. */
  private readonly avoided = new Set<ClusterMember>();

  private constructor(name: string, cluster: Cluster, report: Report, directory: string, options: LiveClusterOptions) {
    this.name = name;
    this.cluster = cluster;
    this.report = report;
    this.directory = directory;
    this.keep = options.keep;
    this.underTest = options.underTest;
    for (const member of cluster.members) this.watchAt(member);
    const random = new SeededRandom(options.seed);
    const connections = () => this.usable().map(({ connection }) => connection);
    this.writing = Array.from({ length: WRITERS }, (_, index) =>
      new Writer(`w${index}`, new SeededRandom(random.nextUint32()), this.recorder, WRITER_PAUSE_MS).run(
        connections,
        () => this.stopping,
      ),
    );
  }

  static async start(name: string, report: Report, options: LiveClusterOptions): Promise<LiveCluster> {
    const directory = scratchDir('mixed');
    const { kinds, extraArgs = () => [] } = options;
    const cluster = await Cluster.start({ kinds, directory, extraArgs });
    return new LiveCluster(name, cluster, report, directory, options);
  }

  private usable(): ClusterMember[] {
    return this.cluster.running.filter((member) => !this.avoided.has(member));
  }

  watchAt(member: ClusterMember): void {
    this.watchers.push(new WatchLog(member, () => this.usable()));
  }

  /** Adds a learner and promotes it. Clients use it only when it is a voter. */
  async addVoterByLearner(kind: ServerKind): Promise<void> {
    const learner = await this.cluster.addRunningMember(kind, { learner: true }, (member) => this.avoid(member));
    await this.cluster.promote(learner);
    this.use(learner);
    this.watchAt(learner);
  }

  /** Excludes a member from the clients' requests: a learner, or one that is about to stop. */
  avoid(member: ClusterMember): void {
    this.avoided.add(member);
  }

  use(member: ClusterMember): void {
    this.avoided.delete(member);
  }

  /** Makes every member the leader in turn, and meanwhile writes to and reads from every member. */
  async rotateLeader(): Promise<void> {
    for (const leader of this.cluster.members) {
      await this.cluster.moveLeader(leader);
      const target = this.recorder.acknowledged + WRITES_PER_LEADER;
      const problems = await this.writeAndReadEverywhere();
      await waitUntil('the writers', ONE_CALL_MS_MAX, () => this.recorder.acknowledged >= target);
      this.report.verdict(`${this.name}: ${leader.name} (${leader.kind}) leads`, problems);
    }
  }

  private async writeAndReadEverywhere(): Promise<string[]> {
    const problems: string[] = [];
    for (const member of this.cluster.members) {
      const key = `each/${member.name}`;
      const value = await this.put(member, key);
      if (value === undefined) problems.push(`no write succeeded on ${member.name}`);
      for (const reader of this.cluster.members) {
        const found = await this.get(reader, key);
        if (value !== undefined && found !== value) problems.push(`${reader.name} reads ${found}, not ${value}`);
      }
    }
    return problems;
  }

  /** Repeats a put on this member until it succeeds, and returns the stored value. */
  async put(member: ClusterMember, key: string): Promise<string | undefined> {
    const deadline = Date.now() + ONE_CALL_MS_MAX;
    while (Date.now() < deadline) {
      const value = `value ${++this.putsMade}`;
      const result = await this.recorder.send(member.connection, 'each', [{ key, value }]);
      if (result.ok) return value;
      await sleep(RETRY_MS);
    }
    return undefined;
  }

  private async get(member: ClusterMember, key: string): Promise<string | undefined> {
    const request = { key: Buffer.from(key) };
    const { kvs } = await member.waitForRange(`a read at ${member.name}`, request, ONE_CALL_MS_MAX, ONE_CALL_MS_MAX);
    return (kvs as { value: Buffer }[])[0]?.value.toString();
  }

  /** Stops the clients and checks the data against their records. */
  async finish(): Promise<void> {
    const { report, name, cluster, recorder } = this;
    await this.stopWriting();
    await cluster.waitHealthy();
    report.note(
      `${name}: ${recorder.acknowledged} writes acknowledged, longest pause of a writer ${recorder.longestGapMs} ms, ` +
        `watchers resumed on another member ${this.watchers.map(({ resumed }) => resumed).join(', ')} times\n  ${recorder.describeFailures()}`,
    );
    report.verdict(`${name}: failed writes are explained by leader changes`, recorder.unexplained.slice(0, 10));
    const gap = recorder.longestGapMs <= GAP_MS_MAX ? [] : [`a writer had no response for ${recorder.longestGapMs} ms`];
    report.verdict(`${name}: writers continue`, gap);
    report.verdict(`${name}: members`, await checkMembers(cluster));
    const history = await checkData(report, name, cluster, recorder);
    for (const watcher of this.watchers) {
      report.verdict(`${name}: ${watcher.name} received every event once`, await watcher.finish(history));
    }
  }

  async stopWriting(): Promise<void> {
    this.stopping = true;
    await Promise.all(this.writing);
  }

  async close(): Promise<void> {
    this.stopping = true;
    await Promise.all(this.watchers.map((watcher) => watcher.stop()));
    await Promise.all(this.writing);
    await this.cluster.close();
    if (!this.keep) removeScratchDir(this.directory);
  }
}
