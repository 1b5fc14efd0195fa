import { type Random, SeededRandom } from '@quorate/base';
import { removeScratchDir, scratchDir, sleep, waitUntil } from '@quorate/harness';
import { PeerNetwork } from '@quorate/testing/network';
import type { Message } from '../grpc/services.ts';
import type { Options } from '../options.ts';
import { Cluster, ELECTION_TIMEOUT_MS } from '../support/cluster.ts';
import type { ClusterMember } from '../support/cluster-member.ts';
import type { Report } from '../support/report.ts';
import { errorText } from '../support/text.ts';
import { checkData, checkMembers } from './checks.ts';
import {
  apply,
  checkMinorityErrors,
  isLeaderSilent,
  type MinorityWrite,
  type Partition,
  partitions,
  QUICK_PARTITIONS,
  timeToNewLeader,
  writeToMinority,
} from './partition.ts';
import { type ReadCounts, Registers, readRegisters, writeRegisters } from './registers.ts';
import { WriteRecorder } from './write-recorder.ts';

const MEMBERS = 3;
const WRITERS = 4;
const SETTLE_MS = 1000;
/** A follower campaigns one to two election timeouts after the last message from the leader. */
const ELECTION_MS_MAX = 2 * ELECTION_TIMEOUT_MS;
/** About one election in ten has a split vote and is repeated. */
const SPLIT_ELECTION_MS_MAX = 2 * ELECTION_MS_MAX;
/** A leader that can still send must first detect that it receives nothing, which takes one or two more timeouts. */
const ISOLATED_LEADER_MS_MAX = 2 * ELECTION_MS_MAX + ELECTION_TIMEOUT_MS;
const REJOIN_MS_MAX = 30_000;

class PartitionRun {
  private readonly report: Report;
  private readonly cluster: Cluster;
  private readonly network: PeerNetwork;
  private readonly random: Random;
  private readonly recorder = new WriteRecorder();
  private readonly registers = new Registers();
  /** The members that are not isolated now. */
  private reachable: readonly ClusterMember[];
  private readonly elections: number[] = [];
  /** Writes that were never committed and must not exist at the end. */
  private readonly neverCommitted: string[] = [];

  constructor(report: Report, cluster: Cluster, network: PeerNetwork, random: Random) {
    this.report = report;
    this.cluster = cluster;
    this.network = network;
    this.random = random;
    this.reachable = cluster.members;
  }

  /** Runs one partition after the other under load until the time is over, each at least once. */
  async run(name: string, chosen: readonly Partition[], endMs: number): Promise<void> {
    let stopping = false;
    const stop = (): boolean => stopping;
    const members = (): readonly ClusterMember[] => this.reachable;
    const writing = Array.from({ length: WRITERS }, (_, index) =>
      writeRegisters(`w${index}`, this.registers, this.recorder, this.newRandom(), members, stop),
    );
    let count = 0;
    try {
      do {
        const partition = chosen[count % chosen.length] as Partition;
        await this.runPartition(`${name} ${++count}, ${partition.name}`, partition);
      } while (count < chosen.length || Date.now() < endMs);
    } finally {
      this.network.heal();
      this.reachable = this.cluster.members;
      stopping = true;
      await Promise.all(writing);
    }
    await this.finish(name);
  }

  private newRandom(): Random {
    return new SeededRandom(this.random.nextUint32());
  }

  private async runPartition(name: string, partition: Partition): Promise<void> {
    const { report, cluster, network } = this;
    await cluster.waitHealthy();
    const leader = await cluster.waitLeader();
    const victim = partition.victim === 'leader' ? leader : (cluster.others(leader)[0] as ClusterMember);
    const term = (await leader.status())?.term;
    const reads = this.startReads();
    await sleep(SETTLE_MS);

    this.reachable = cluster.others(victim);
    apply(partition, network, victim, leader);
    const minorityWrites = writeToMinority(victim, `minority ${name}`);
    const elected = partition.victim === 'leader' ? timeToNewLeader(cluster, this.reachable, victim) : undefined;
    const tookMs = await elected?.catch(() => Number.POSITIVE_INFINITY);
    const writesBefore = this.recorder.acknowledged;
    const failed = await minorityWrites;
    const committed = this.recorder.acknowledged - writesBefore;
    network.heal();

    const rejoinedMs = await this.timeToRejoin(victim);
    this.reachable = cluster.members;
    await sleep(SETTLE_MS);
    const { problems, text } = await reads();
    const election = tookMs === undefined ? '' : `new leader after ${tookMs} ms, `;
    report.note(
      `${name}: ${election}${committed} writes on the other members; rejoined ${rejoinedMs} ms after healing; ${text}`,
    );

    if (tookMs !== undefined) this.checkElection(name, partition, tookMs);
    else await this.checkUndisturbed(name, leader, term);
    report.verdict(`${name}: the other members continue`, committed > 0 ? [] : ['no write was acknowledged']);
    report.verdict(`${name}: writes on the isolated member fail with the expected errors`, checkMinorityErrors(failed));
    report.verdict(`${name}: linearizable reads`, problems.slice(0, 10));
    report.verdict(
      `${name}: the member rejoins`,
      rejoinedMs <= REJOIN_MS_MAX ? [] : [`not within ${REJOIN_MS_MAX} ms`],
    );
    if (partition.victim === 'leader' && partition.direction === 'both')
      this.neverCommitted.push(...failed.map(({ key }) => key));
    else this.addLateWrites(failed);
  }

  /** Starts readers on every member, including isolated ones. The returned function stops them. */
  private startReads(): () => Promise<{ problems: string[]; text: string }> {
    let stopping = false;
    const stop = (): boolean => stopping;
    const problems: string[] = [];
    const linearizable: ReadCounts = { succeeded: 0, failed: 0, stale: 0 };
    const serializable: ReadCounts = { succeeded: 0, failed: 0, stale: 0 };
    const reading = this.cluster.members.flatMap((member) => [
      readRegisters(member, false, this.registers, this.newRandom(), linearizable, problems, stop),
      readRegisters(member, false, this.registers, this.newRandom(), linearizable, problems, stop),
      readRegisters(member, true, this.registers, this.newRandom(), serializable, problems, stop),
    ]);
    return async () => {
      stopping = true;
      await Promise.all(reading);
      const text =
        `${linearizable.succeeded} linearizable reads and ${linearizable.failed} failed, ` +
        `${serializable.succeeded} serializable ones, ${serializable.stale} of them stale`;
      if (serializable.failed > 0) problems.push(`${serializable.failed} serializable reads failed`);
      return { problems, text };
    };
  }

  private async timeToRejoin(victim: ClusterMember): Promise<number> {
    const began = Date.now();
    await waitUntil('', REJOIN_MS_MAX, () => victim.isHealthy()).catch(() => undefined);
    return Date.now() - began;
  }

  private checkElection(name: string, partition: Partition, tookMs: number): void {
    const isSilent = isLeaderSilent(partition);
    const maxMs = isSilent ? SPLIT_ELECTION_MS_MAX : ISOLATED_LEADER_MS_MAX;
    if (isSilent) this.elections.push(tookMs);
    this.report.verdict(`${name}: a new leader`, tookMs <= maxMs ? [] : [`not within ${maxMs} ms: ${tookMs} ms`]);
  }

  /** With pre-vote an isolated follower does not replace the leader, neither during the partition nor after it. */
  private async checkUndisturbed(name: string, leader: ClusterMember, term: number | undefined): Promise<void> {
    if (leader.kind === 'etcd34') return;
    const now = await leader.status();
    const problem = `${leader.name} led at term ${term}; now the term is ${now?.term}`;
    this.report.verdict(`${name}: the leader stays`, now?.term === term ? [] : [problem]);
  }

  /** These writes may have been committed later, because their proposals or entries were already on the way. */
  private addLateWrites(writes: readonly MinorityWrite[]): void {
    for (const { key } of writes) this.recorder.addUnknown('minority', [{ key, value: 'minority' }]);
  }

  private async finish(name: string): Promise<void> {
    const { report, cluster, recorder } = this;
    await cluster.waitHealthy();
    report.note(`${name}: ${recorder.acknowledged} writes acknowledged\n  ${recorder.describeFailures()}`);
    report.verdict(`${name}: failures are explained by the cuts`, recorder.unexplained.slice(0, 10));
    report.verdict(`${name}: members`, await checkMembers(cluster));
    await this.checkNeverCommitted(name);
    const sorted = [...this.elections].sort((left, right) => left - right);
    const median = sorted[Math.floor((sorted.length - 1) / 2)];
    if (median !== undefined) {
      report.note(
        `${name}: elections after a silent leader took ${sorted.join(', ')} ms (timeout ${ELECTION_TIMEOUT_MS} ms)`,
      );
      const problems = median <= ELECTION_MS_MAX ? [] : [`the median is ${median} ms, above ${ELECTION_MS_MAX} ms`];
      report.verdict(`${name}: new leaders within two election timeouts`, problems);
    }
    await checkData(report, name, cluster, recorder);
  }

  private async checkNeverCommitted(name: string): Promise<void> {
    const problems: string[] = [];
    for (const key of this.neverCommitted) {
      const result = await this.cluster.members[0]?.call('KV.Range', { key: Buffer.from(key) }, 5000);
      if (result?.ok !== true) problems.push(`${key}: ${result?.details}`);
      else if ((result.message.kvs as Message[]).length > 0) problems.push(`${key} exists`);
    }
    this.report.verdict(`${name}: writes on an isolated leader do not exist`, problems);
  }
}

/**
 * Runs a cluster with network partitions under load, and checks elections, stale reads and writes that cannot be
 * committed.
 */
export async function runPartitionSuite(options: Options, report: Report): Promise<void> {
  const isQuick = options.minutes === 0;
  const chosen = (isQuick ? partitions.slice(0, QUICK_PARTITIONS) : partitions).filter(({ name }) =>
    name.includes(options.filter),
  );
  if (chosen.length === 0) return;
  const name = `partition seed ${options.seed}`;
  const directory = scratchDir('partition');
  const network = new PeerNetwork();
  let cluster: Cluster | undefined;
  try {
    const kinds = Array.from({ length: MEMBERS }, () => options.serverUnderTest);
    cluster = await Cluster.start({ kinds, directory, network });
    const run = new PartitionRun(report, cluster, network, new SeededRandom(options.seed));
    await run.run(name, chosen, Date.now() + options.minutes * 60_000);
  } catch (error) {
    report.fail(name, `${errorText(error)}\n${cluster?.logTails() ?? ''}`);
  } finally {
    await cluster?.close();
    if (!options.keep) removeScratchDir(directory);
  }
}
