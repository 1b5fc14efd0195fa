import { type DifferenceId, encodeByteText, hasDifference, knownDifferences } from '@quorate/api';
import { type Counter, type Logger, latin1FromBytes, type Metrics } from '@quorate/base';
import { type Cluster, compareVersions, type Divergence } from '@quorate/state-machine';
import type { MemberPart } from '../../member/member-part.ts';
import { isOldVersion } from './cluster-version.ts';
import type { MemberRelease, MemberReleases } from './member-releases.ts';

export interface DivergenceReportsDeps {
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly releases: Pick<MemberReleases, 'read'>;
  readonly cluster: Pick<Cluster, 'member' | 'version'>;
  readonly memberId: bigint;
}

interface Report extends Divergence {
  readonly keys: readonly string[];
  readonly index: number;
  /** Is set for an entry from before this member was added. Any patch from this release on may have applied it. */
  readonly formerRelease: string | undefined;
}

/** At most this many entries with the same causes wait for the releases of the members. Further ones are dropped. */
export const waitingReportsMax = 100;
/** Earlier patches of 3.4 differ on ordinary entries, so they would cause false alarms in every new member. */
const formerReleaseMin = '3.4.8';
const shownKeysMax = 16;
const shownKeyBytesMax = 256;

/** Logs and counts the applied entries that another member applies differently, because of its release. */
export class DivergenceReports implements MemberPart {
  private readonly deps: DivergenceReportsDeps;
  private readonly counters = new Map<string, Counter>();
  private readonly waiting = new Map<string, Report[]>();
  private isStopped = false;

  constructor(deps: DivergenceReportsDeps) {
    this.deps = deps;
    // An alert on an increase needs the series before its first entry.
    for (const [difference, { handling }] of Object.entries(knownDifferences)) {
      if (handling === 'report' || difference === 'nested-cost') {
        const help = 'The number of applied entries that a member with another release may have applied differently.';
        this.counters.set(difference, deps.metrics.counter('quorate_divergent_entries_total', help, { difference }));
      }
    }
  }

  entryDiverged(divergence: Divergence, index: number): void {
    const { causes, keys } = divergence;
    if (this.waiting.size === 0) void this.deps.releases.read().then((members) => this.reportWaiting(members));
    const kind = causes.join(' ');
    const reports = this.waiting.get(kind) ?? [];
    this.waiting.set(kind, reports);
    if (reports.length < waitingReportsMax)
      reports.push({
        ...divergence,
        index,
        formerRelease: this.formerRelease(),
        keys: keys.slice(0, shownKeysMax).map(shown),
      });
  }

  stop(): void {
    this.isStopped = true;
  }

  private reportWaiting(members: readonly MemberRelease[]): void {
    const reports = [...this.waiting.values()].flat();
    this.waiting.clear();
    if (!this.isStopped) for (const report of reports) this.report(report, members);
  }

  private formerRelease(): string | undefined {
    const { cluster, memberId } = this.deps;
    const { version = '' } = cluster;
    if (cluster.member(memberId) !== undefined || !isOldVersion(version)) return undefined;
    return compareVersions(version, formerReleaseMin) < 0 ? formerReleaseMin : version;
  }

  private report({ causes, keys, index, memberId, formerRelease }: Report, members: readonly MemberRelease[]): void {
    const has = (member: MemberRelease, id: DifferenceId) =>
      member.has(id) || (formerRelease !== undefined && hasDifference(formerRelease, id));
    const affected = members.filter(
      (member) => member.id === (memberId ?? member.id) && causes.every((cause) => cause.some((id) => has(member, id))),
    );
    const difference = causes[0]?.find((id) => affected.some((member) => has(member, id)));
    if (difference === undefined) return;
    this.counters.get(difference)?.add(1);
    this.deps.logger.error('applied an entry that another member applies differently', {
      difference,
      behaviour: `the member ${knownDifferences[difference].behaviour}`,
      index,
      keys,
      members: affected.map(({ description }) => description),
      hint: 'run `quorate ctl doctor` to compare the members',
    });
  }
}

function shown(key: Uint8Array | string): string {
  const bytes = typeof key === 'string' ? encodeByteText(key) : key;
  return latin1FromBytes(bytes, 0, Math.min(bytes.length, shownKeyBytesMax));
}
