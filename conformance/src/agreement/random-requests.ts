import { SeededRandom } from '@quorate/base';
import type { Options } from '../options.ts';
import type { Side } from './checked-cluster.ts';
import type { Request } from './request.ts';
import { type Condition, RequestGenerator } from './request-generator.ts';
import { Counts, type Run, resultText } from './run.ts';

/** The number of conditions is odd, so that each condition occurs with both kinds of leader. */
const CONDITIONS: readonly Condition[] = [
  { name: 'with auth', isAuthEnabled: true },
  { name: 'without auth', isAuthEnabled: false },
  { name: 'with NOSPACE', isAuthEnabled: true, hasNoSpace: true },
  { name: 'with a small quota of etcd', isAuthEnabled: false, smallQuota: 'etcd' },
  { name: 'with a small quota under test', isAuthEnabled: true, smallQuota: 'underTest' },
];
/** A round has its own cluster. Long rounds would end with few users and permissions. */
const ROUND_REQUESTS_MAX = 1000;
const FAILURES_MAX = 25;
/** A run of at least this many requests must get each of the responses below through both kinds of member. */
const COVERAGE_REQUESTS_MIN = 500;
const REQUIRED_RESPONSES = ['ok', 'etcdserver: permission denied', 'etcdserver: mvcc: database space exceeded'];

/** Remembers the requests that have ended a cluster, because a new cluster costs as much as hundreds of requests. */
class Culprits {
  private readonly requests: Request[] = [];
  private readonly repeatsMax: number;

  constructor(repeatsMax: number) {
    this.repeatsMax = repeatsMax;
  }

  add(request: Request): void {
    this.requests.push(request);
  }

  /** Returns whether the request has all traits of enough earlier culprits. */
  covers({ traits }: Request): boolean {
    const similar = this.requests.filter((culprit) => culprit.traits.every((trait) => traits.includes(trait)));
    return similar.length >= this.repeatsMax;
  }
}

/** Sends random requests through random members, in rounds with different conditions. */
export class RandomRequests {
  private readonly run: Run;
  private readonly options: Options;
  private readonly spareUrls: readonly string[];
  private readonly excused: Culprits;
  private readonly failed: Record<Side, Culprits> = { underTest: new Culprits(1), etcd: new Culprits(1) };
  private readonly responses: Record<Side, Counts> = { underTest: new Counts(), etcd: new Counts() };
  private readonly sent = { underTest: 0, etcd: 0 };
  private drawn = 0;
  private failures = 0;

  constructor(run: Run, options: Options, spareUrls: readonly string[]) {
    this.run = run;
    this.options = options;
    this.spareUrls = spareUrls;
    this.excused = new Culprits(options.quick ? 1 : 3);
  }

  async sendAll(total: number): Promise<void> {
    const { report, name, settings } = this.run;
    const rounds = CONDITIONS.length * Math.ceil(total / ROUND_REQUESTS_MAX / CONDITIONS.length);
    for (let round = 0; round < rounds && this.failures < FAILURES_MAX; round++) {
      await this.sendRound(round, Math.round((total * (round + 1)) / rounds));
    }
    for (const side of ['underTest', 'etcd'] as const) {
      if (this.sent[side] === 0) continue;
      const responses = this.responses[side];
      const title = `${name}: ${this.sent[side]} random requests through ${settings.kinds[side]}`;
      report.note(this.options.verbose ? [title, ...responses.lines()].join('\n') : title);
      if (total < COVERAGE_REQUESTS_MIN || this.options.filter !== '' || this.failures >= FAILURES_MAX) continue;
      const missing = REQUIRED_RESPONSES.filter((text) => !responses.has(text));
      report.verdict(
        `${title} are accepted and refused`,
        missing.map((text) => `no response was "${text}"`),
      );
    }
  }

  private async sendRound(round: number, end: number): Promise<void> {
    const { run, options } = this;
    const condition = CONDITIONS[round % CONDITIONS.length] as Condition;
    const leader = (round + options.seed) % 2 === 0 ? 'etcd' : 'underTest';
    const name = `${run.name}, seed ${options.seed}, round ${round} ${condition.name}`;
    if (!name.includes(options.filter)) {
      this.drawn = end;
      return;
    }
    const generator = new RequestGenerator(new SeededRandom(options.seed * 1000 + round), condition, this.spareUrls);
    for (; this.drawn < end && this.failures < FAILURES_MAX; this.drawn++) {
      const cluster = await run.cluster({ ...condition, leader });
      const request = generator.next(cluster.view);
      const etcdMember = generator.pick(cluster.etcdMembers);
      const isForEtcd = generator.chance(50) && !this.excused.covers(request) && !this.failed.etcd.covers(request);
      const side = isForEtcd ? 'etcd' : 'underTest';
      if (this.failed[side].covers(request)) continue;
      const member = isForEtcd ? etcdMember : cluster.underTest;
      const { result, verdict } = await run.send(`${name}, request ${this.drawn}`, member, request);
      this.sent[side]++;
      this.responses[side].add(resultText(result));
      if (verdict.type === 'failed') this.failures++;
      if (verdict.type !== 'agreed') (verdict.type === 'failed' ? this.failed[side] : this.excused).add(request);
    }
    await run.finishCluster(`${name}: the whole state before request ${this.drawn}`);
  }
}
