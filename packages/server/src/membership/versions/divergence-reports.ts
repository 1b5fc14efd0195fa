import { type DifferenceId, encodeByteText, hasDifference, knownDifferences } from '@quorate/api';
import { type Counter, type Logger, latin1FromBytes, type Metrics } from '@quorate/base';
import { type Cluster, compareVersions, type Divergence, memberIdText } from '@quorate/state-machine';
import type { MemberPart } from '../../contracts/member-part.ts';
import { isOldVersion } from './cluster-version.ts';
import type { MemberRelease, MemberReleases } from './member-releases.ts';

export interface DivergenceReportsDeps {
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly releases: Pick<MemberReleases, 'read' | 'lastKnown'>;
  readonly cluster: Pick<Cluster, 'members' | 'version'>;
  /** Resolves when this member has applied all entries that were committed before its start. */
  readonly caughtUp: Promise<void>;
}

interface Report extends Divergence {
  readonly keys: readonly string[];
  readonly index: number;
}

/** At most this many entries with the same causes wait for the releases of the members. Further ones are dropped. */
export const waitingReportsMax = 100;
/** Earlier patches of 3.4 differ on ordinary entries, so they would cause false alarms after every start. */
const formerReleaseMin = '3.4.8';
const shownKeysMax = 16;
const shownKeyBytesMax = 256;

/** Logs and counts the applied entries that another member applies differently, because of its release. */
export class DivergenceReports implements MemberPart {
  private readonly deps: DivergenceReportsDeps;
  private readonly counters = new Map<string, Counter>();
  private readonly waiting = new Map<string, Report[]>();
  private hasCaughtUp = false;

  constructor(deps: DivergenceReportsDeps) {
    this.deps = deps;
    void deps.caughtUp.then(() => {
      this.hasCaughtUp = true;
    });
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
    const report = { ...divergence, index, keys: keys.slice(0, shownKeysMax).map(shown) };
    if (!this.hasCaughtUp && this.report(report, this.formerMembers())) return;
    if (this.waiting.size === 0) void this.deps.releases.read().then((members) => this.reportWaiting(members));
    const kind = causes.join(' ');
    const reports = this.waiting.getOrInsertComputed(kind, () => []);
    if (reports.length < waitingReportsMax) reports.push(report);
  }

  /** The member does not apply the entries again, so their reports cannot wait for a member that hangs. */
  stop(): void {
    this.reportWaiting(this.deps.releases.lastKnown());
  }

  private reportWaiting(members: readonly MemberRelease[]): void {
    const reports = [...this.waiting.values()].flat();
    this.waiting.clear();
    for (const report of reports) this.report(report, members);
  }

  /**
   * Describes the members for an entry from before this member's start. They may have been upgraded or replaced since,
   * so each of them counts as the oldest patch of the cluster version.
   */
  private formerMembers(): MemberRelease[] {
    const { members, version = '' } = this.deps.cluster;
    if (!isOldVersion(version)) return [];
    const release = compareVersions(version, formerReleaseMin) < 0 ? formerReleaseMin : version;
    return members.map(({ id, name }) => ({
      id,
      description: `${name} (${memberIdText(id)}, version at that time unknown)`.trimStart(),
      has: (difference) => hasDifference(release, difference),
    }));
  }

  /** Returns false if none of the members is affected. */
  private report({ causes, keys, index, memberId }: Report, members: readonly MemberRelease[]): boolean {
    const affected = members.filter(
      ({ id, has }) => id === (memberId ?? id) && causes.every((cause) => cause.some(has)),
    );
    const difference: DifferenceId | undefined = causes[0]?.find((id) => affected.some((member) => member.has(id)));
    if (difference === undefined) return false;
    this.counters.get(difference)?.add(1);
    this.deps.logger.error('applied an entry that another member applies differently', {
      difference,
      behaviour: `the member ${knownDifferences[difference].behaviour}`,
      index,
      keys,
      members: affected.map(({ description }) => description),
      hint: 'run `quorate ctl doctor` to compare the members',
    });
    return true;
  }
}

function shown(key: Uint8Array | string): string {
  const bytes = typeof key === 'string' ? encodeByteText(key) : key;
  return latin1FromBytes(bytes, 0, Math.min(bytes.length, shownKeyBytesMax));
}
