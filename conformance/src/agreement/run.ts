import type { CallResult } from '../grpc/connection.ts';
import type { ClusterMember } from '../support/cluster-member.ts';
import type { Report } from '../support/report.ts';
import { indent } from '../support/text.ts';
import { CheckedCluster, type ClusterSettings, type Side, type Verdict } from './checked-cluster.ts';
import { loggedReports } from './reports.ts';
import { describeRequest, type Request } from './request.ts';

export class Counts extends Map<string, number> {
  add(key: string, count = 1): void {
    this.set(key, (this.get(key) ?? 0) + count);
  }

  lines(): string[] {
    const sorted = [...this].filter(([, count]) => count > 0).sort((a, b) => b[1] - a[1]);
    return sorted.map(([key, count]) => `${String(count).padStart(6)} ${key}`);
  }
}

export const resultText = (result: CallResult): string => (result.ok ? 'ok' : result.details.slice(0, 100));

interface RunSettings extends Pick<ClusterSettings, 'kinds' | 'keep'> {
  /** The peer URLs for new members. Nothing listens there. With only two of them, a cluster keeps its quorum. */
  readonly spareUrls: readonly string[];
}

/** The settings and the counts of all clusters beside one version of etcd. */
export class Run {
  readonly name: string;
  readonly report: Report;
  readonly settings: RunSettings;
  readonly visibleReports = new Counts();
  readonly invisibleReports = new Counts();
  readonly etcdStops = new Counts();
  clusterCount = 0;

  constructor(report: Report, name: string, settings: RunSettings) {
    this.report = report;
    this.name = name;
    this.settings = settings;
  }

  /** Runs `work` with a lane of its own, and reports an error as a failure. */
  async inLane(name: string, leader: Side, work: (lane: Lane) => Promise<void>): Promise<void> {
    const lane = new Lane(this, leader);
    await this.report.guard(name, () => work(lane));
    await lane.discardCluster();
  }

  summary(): string {
    const section = (title: string, counts: Counts): string =>
      counts.lines().length === 0 ? `${title}: none` : [`${title}:`, ...counts.lines()].join('\n');
    const sections = [
      section('reported differences', this.visibleReports),
      section('reports without a visible difference', this.invisibleReports),
      section('requests to etcd that have stopped etcd', this.etcdStops),
    ];
    return `${this.name}: ${this.clusterCount} clusters\n${indent(sections.join('\n'))}`;
  }
}

/** A sequence of clusters. The lane reports failures, and closes a cluster that no longer agrees. */
export class Lane {
  readonly run: Run;
  private readonly leader: Side;
  private current: CheckedCluster | undefined;

  constructor(run: Run, leader: Side) {
    this.run = run;
    this.leader = leader;
  }

  /** Returns the current cluster. Starts a cluster with these settings if there is none. */
  async cluster(settings: Omit<ClusterSettings, 'kinds' | 'keep' | 'leader'>): Promise<CheckedCluster> {
    if (this.current !== undefined) return this.current;
    this.run.clusterCount++;
    const onRepeat = (reason: string) => this.run.report.repeatSetup(this.run.name, reason);
    this.current = await CheckedCluster.start({ ...this.run.settings, ...settings, leader: this.leader }, onRepeat);
    return this.current;
  }

  /** Sends a request to a member of the current cluster. */
  async send(name: string, member: ClusterMember, request: Request): Promise<{ result: CallResult; verdict: Verdict }> {
    const { result, verdict } = await (this.current as CheckedCluster).send(member, request);
    if (verdict.type === 'reported') {
      for (const id of verdict.ids) {
        this.run.visibleReports.add(id);
        this.run.invisibleReports.add(id, -1);
      }
    } else if (verdict.type === 'etcd stopped') {
      this.run.etcdStops.add(`${(request.after ?? request).traits.join(', ')}: ${verdict.cause}`);
    } else if (verdict.type === 'failed') {
      const detail = `${describeRequest(request)}\nresponse: ${resultText(result)}\n${verdict.detail}`;
      this.run.report.fail(`${name} through ${member.name} (${member.kind})`, detail);
    }
    if (verdict.type !== 'agreed') await this.discardCluster();
    return { result, verdict };
  }

  /** Compares the whole state of the current cluster, and closes the cluster. */
  async finishCluster(name: string): Promise<void> {
    const verdict = await this.current?.checkAll();
    if (verdict !== undefined) this.run.report.verdict(name, verdict.type === 'failed' ? [verdict.detail] : []);
    await this.discardCluster();
  }

  async discardCluster(): Promise<void> {
    const { current } = this;
    if (current === undefined) return;
    this.current = undefined;
    await current.close();
    for (const { difference } of loggedReports(current.underTest)) this.run.invisibleReports.add(difference);
  }
}
