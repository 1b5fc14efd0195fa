import { type DifferenceId, etcdVersion, hasDifference, mayHaveDifference } from '@quorate/api';
import type { Clock } from '@quorate/base';
import type { PeerVersion } from '@quorate/rafthttp';
import { type Cluster, compareVersions, isStarted, type MemberInfo, memberIdText } from '@quorate/state-machine';
import type { MemberPart } from '../../contracts/member-part.ts';
import { withoutPatch } from './cluster-version.ts';
import { oldestVersionOf } from './entry-form.ts';
import { pollVersions, type VersionPollDeps } from './member-versions.ts';

export interface MemberReleasesDeps extends VersionPollDeps {
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly cluster: Pick<Cluster, 'members' | 'member' | 'version'>;
  /** Returns the time at which a member has connected, or undefined if it is not connected. */
  readonly activeSince: (id: bigint) => number | undefined;
  readonly memberId: bigint;
}

/** Describes what another member runs. */
export interface MemberRelease {
  readonly id: bigint;
  /** Names the member and its release for the log, as in `m2 (91bc3c398fb3c146, etcd 3.5.21)`. */
  readonly description: string;
  /** Returns whether the member has the difference. A member that has never responded may have it. */
  has(id: DifferenceId): boolean;
}

type Program = 'quorate' | 'etcd' | 'unknown';

interface Poll {
  readonly startMs: number;
  readonly hasResponded: boolean;
  /** The last version that the member has reported, in this poll or an earlier one. */
  readonly version: PeerVersion | undefined;
}

/** A member that has not responded is asked again after this time, or when it connects. */
const retryMs = 10_000;

/**
 * Reads the releases of the other members. A member can change its release only by a restart, so a result is valid
 * until the member connects again.
 */
export class MemberReleases implements MemberPart {
  private readonly deps: MemberReleasesDeps;
  private readonly pollTimeoutMs: number;
  private readonly polls = new Map<bigint, Poll>();
  private polling: Promise<void> | undefined;

  constructor(deps: MemberReleasesDeps, pollTimeoutMs: number) {
    this.deps = deps;
    this.pollTimeoutMs = pollTimeoutMs;
  }

  /** A member has started. Its release must still be known when it is down. */
  attributesChanged(): void {
    void this.refresh((id) => this.deps.activeSince(id) !== undefined);
  }

  async read(): Promise<MemberRelease[]> {
    await this.refresh(() => true);
    return this.lastKnown();
  }

  /** Returns the version that each other member has reported last, if any. */
  async readVersions(): Promise<Map<MemberInfo, string | undefined>> {
    await this.refresh(() => true);
    return new Map(this.others().map((member) => [member, this.polls.get(member.id)?.version?.server]));
  }

  /** Returns the program that each other member has reported last. It omits the members that have never started. */
  async readPrograms(): Promise<Program[]> {
    await this.refresh((id) => this.deps.activeSince(id) !== undefined);
    return this.others()
      .filter(isStarted)
      .map(({ id }) => this.programOf(id));
  }

  /** Returns the release of a connected member that runs etcd, and otherwise undefined. */
  async readEtcdRelease(id: bigint): Promise<string | undefined> {
    await this.refresh((other) => other === id && this.deps.activeSince(id) !== undefined);
    const version = this.polls.get(id)?.version;
    return version?.isQuorate ? undefined : version?.server;
  }

  lastKnown(): MemberRelease[] {
    return this.others().map((member) => this.releaseOf(member));
  }

  /** Tells whether each other member has reported Quorate since it has connected. Otherwise it asks them again. */
  areAllQuorate(): boolean {
    this.attributesChanged();
    return this.others().every(({ id }) => !this.isStale(id) && this.programOf(id) === 'quorate');
  }

  /** Tells whether this member has reported Quorate in its last response. */
  isQuorate(id: bigint): boolean {
    return this.programOf(id) === 'quorate';
  }

  /** Asks a connected member for its release, unless it has reported that since it has connected. */
  update(id: bigint): void {
    if (this.deps.activeSince(id) !== undefined) void this.refresh((other) => other === id);
  }

  private programOf(id: bigint): Program {
    const version = this.polls.get(id)?.version;
    if (version === undefined) return 'unknown';
    return version.isQuorate ? 'quorate' : 'etcd';
  }

  private async refresh(isWanted: (id: bigint) => boolean): Promise<void> {
    const stale = () => this.others().filter(({ id }) => isWanted(id) && this.isStale(id));
    // A running poll may have begun before a member has connected.
    if (stale().length > 0 && this.polling !== undefined) await this.polling;
    const members = stale();
    if (members.length === 0) return;
    this.polling ??= this.poll(members);
    await this.polling;
  }

  private others(): MemberInfo[] {
    return this.deps.cluster.members.filter(({ id }) => id !== this.deps.memberId);
  }

  private isStale(id: bigint): boolean {
    const last = this.polls.get(id);
    if (last === undefined) return true;
    const connectedMs = this.deps.activeSince(id) ?? Number.NEGATIVE_INFINITY;
    return connectedMs > last.startMs || (!last.hasResponded && this.deps.clock.nowMs() >= last.startMs + retryMs);
  }

  private async poll(members: readonly MemberInfo[]): Promise<void> {
    const startMs = this.deps.clock.nowMs();
    for (const [id, version] of await pollVersions(this.deps, members, this.pollTimeoutMs)) {
      const hasResponded = version !== undefined;
      this.polls.set(id, { startMs, hasResponded, version: version ?? this.polls.get(id)?.version });
    }
    for (const id of this.polls.keys()) if (this.deps.cluster.member(id) === undefined) this.polls.delete(id);
    this.polling = undefined;
  }

  private releaseOf(member: MemberInfo): MemberRelease {
    const { id, name } = member;
    const version = this.polls.get(id)?.version;
    const describe = (release: string) => `${name} (${memberIdText(id)}, ${release})`.trimStart();
    if (version?.isQuorate) return { id, description: describe('Quorate'), has: () => false };
    if (version !== undefined) {
      return { id, description: describe(`etcd ${version.server}`), has: (one) => hasDifference(version.server, one) };
    }
    if (!isStarted(member)) return { id, description: describe('not started'), has: () => false };
    // A cluster of Quorate alone has the newest version. There, a member that is down must cause no false alarms and no
    // refusals, except for the entries that would stop etcd at once.
    const clusterVersion = oldestVersionOf(member, this.deps.cluster.version);
    const isNewest = compareVersions(clusterVersion ?? '', withoutPatch(etcdVersion) ?? '') >= 0;
    return {
      id,
      description: describe('version unknown'),
      has: (one) => mayHaveDifference(clusterVersion, one) && (!isNewest || one === 'invalid-text'),
    };
  }
}
