import { SeededRandom } from '@quorate/base';
import type { Options } from '../options.ts';
import type { ClusterMember } from '../support/cluster-member.ts';
import type { CheckedCluster, Side, Verdict } from './checked-cluster.ts';
import { compactionAfter, type Request } from './request.ts';
import { type Condition, OPEN_DELETE, RequestGenerator } from './request-generator.ts';
import { Counts, type Lane, type Run, resultText } from './run.ts';

/** The number of conditions is odd, so that each condition occurs with both kinds of leader. */
const CONDITIONS: readonly Condition[] = [
  { name: 'with auth', isAuthEnabled: true },
  { name: 'without auth', isAuthEnabled: false },
  { name: 'with NOSPACE', isAuthEnabled: true, hasNoSpace: true },
  { name: 'with a small quota of etcd', isAuthEnabled: false, smallQuota: 'etcd' },
  { name: 'with a small quota under test', isAuthEnabled: true, smallQuota: 'underTest' },
];
/** A round has its own cluster. Long rounds would end with few users and permissions. */
const ROUND_REQUESTS_MAX = 2000;
const SIDES = ['underTest', 'etcd'] as const;
const FAILURES_MAX = 25;
/** A run of at least this many requests must get each of the responses below through both kinds of member. */
const COVERAGE_REQUESTS_MIN = 500;
const REQUIRED_RESPONSES = ['ok', 'etcdserver: permission denied', 'etcdserver: mvcc: database space exceeded'];

interface Round {
  readonly name: string;
  readonly seed: number;
  readonly condition: Condition;
  readonly leader: Side;
  readonly requests: number;
}

/** The requests that have ended a cluster of one lane. A new cluster costs as much as hundreds of requests. */
interface Culprits {
  /** Requests of these kinds are no longer sent to etcd. */
  readonly etcd: Request[];
  /** Requests of these kinds are no longer sent to the server under test. The run has already failed. */
  readonly underTest: Request[];
}

function hasKindOf({ traits }: Request, culprits: readonly Request[]): boolean {
  return culprits.some((culprit) => culprit.traits.every((trait) => traits.includes(trait)));
}

/** Sends random requests through random members, in rounds with different conditions. */
export class RandomRequests {
  private readonly run: Run;
  private readonly options: Options;
  private readonly responses: Record<Side, Counts> = { underTest: new Counts(), etcd: new Counts() };
  private failures = 0;

  constructor(run: Run, options: Options) {
    this.run = run;
    this.options = options;
  }

  /** Each kind of leader has a lane. The lanes run at the same time, so they share no random choices. */
  async sendAll(total: number): Promise<void> {
    const { run, options } = this;
    const rounds = this.rounds(total).filter(({ name }) => name.includes(options.filter));
    const sendLane = (leader: Side): Promise<void> =>
      run.inLane(`${run.name}, seed ${options.seed}`, leader, async (lane) => {
        const culprits: Culprits = { etcd: [], underTest: [] };
        for (const round of rounds) if (round.leader === leader) await this.sendRound(lane, round, culprits);
      });
    await Promise.all(SIDES.map(sendLane));
    if (rounds.length === 0) return;
    const isComplete = total >= COVERAGE_REQUESTS_MIN && options.filter === '' && this.failures === 0;
    for (const side of SIDES) this.reportResponses(side, isComplete);
  }

  private rounds(total: number): Round[] {
    const { seed } = this.options;
    const length = CONDITIONS.length * Math.ceil(total / ROUND_REQUESTS_MAX / CONDITIONS.length);
    return Array.from({ length }, (_, round) => {
      const condition = CONDITIONS[round % CONDITIONS.length] as Condition;
      return {
        name: `${this.run.name}, seed ${seed}, round ${round} ${condition.name}`,
        seed: seed * length + round,
        condition,
        leader: SIDES[(seed + round) % SIDES.length] as Side,
        requests: Math.floor((total + round) / length),
      };
    });
  }

  private async sendRound(lane: Lane, { name, seed, condition, requests }: Round, culprits: Culprits): Promise<void> {
    const generator = new RequestGenerator(new SeededRandom(seed), condition, this.run.settings.spareUrls);
    // Only a request to etcd may end a cluster, and new clusters take most of the time of a short run.
    const etcdPercent = this.options.quick ? 25 : 50;
    for (let number = 0; number < requests && this.failures < FAILURES_MAX; number++) {
      const cluster = await lane.cluster(condition);
      const request = generator.next(cluster.view);
      const etcdMember = generator.pick(cluster.etcdMembers);
      const side = generator.chance(etcdPercent) && !hasKindOf(request, culprits.etcd) ? 'etcd' : 'underTest';
      if (hasKindOf(request, culprits[side])) continue;
      const member = side === 'etcd' ? etcdMember : cluster.underTest;
      const { type } = await this.send(lane, `${name}, request ${number}`, cluster, member, request);
      if (type !== 'agreed') culprits[side].push(request);
      if (type === 'failed') this.failures++;
    }
    await lane.finishCluster(`${name}: the whole state at the end`);
  }

  private async send(
    lane: Lane,
    name: string,
    cluster: CheckedCluster,
    member: ClusterMember,
    request: Request,
  ): Promise<Verdict> {
    const { result, verdict } = await lane.send(name, member, request);
    this.responses[member === cluster.underTest ? 'underTest' : 'etcd'].add(resultText(result));
    if (verdict.type !== 'agreed' || !request.traits.includes(OPEN_DELETE)) return verdict;
    return (await lane.send(name, member, compactionAfter(request, cluster.view.revision))).verdict;
  }

  private reportResponses(side: Side, isComplete: boolean): void {
    const { report, name, settings } = this.run;
    const responses = this.responses[side];
    const sent = [...responses.values()].reduce((sum, count) => sum + count, 0);
    const title = `${name}: ${sent} random requests through ${settings.kinds[side]}`;
    report.note(this.options.verbose ? [title, ...responses.lines()].join('\n') : title);
    const problems = REQUIRED_RESPONSES.filter((text) => !responses.has(text)).map((text) => `none gives "${text}"`);
    if (isComplete) report.verdict(`${title} are accepted and refused`, problems);
  }
}
