import { type DifferenceId, etcdVersion, hasDifference, knownDifferences, mayHaveDifference } from '@quorate/api';
import type { Clock } from '@quorate/base';
import type { PeerVersion } from '@quorate/rafthttp';
import { type Cluster, compareVersions, type MemberInfo, memberIdText } from '@quorate/state-machine';
import { withoutPatch } from './cluster-version.ts';
import { pollVersions, type VersionPollDeps } from './member-versions.ts';

export interface MemberReleasesDeps extends VersionPollDeps {
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly cluster: Pick<Cluster, 'members' | 'version'>;
  readonly memberId: bigint;
}

/** Describes what another member runs. */
export interface MemberRelease {
  /** Names the member and its release for the log, as in `m2 (91bc3c398fb3c146, etcd 3.5.21)`. */
  readonly description: string;
  /** Returns whether the member has the difference. A member that has never responded may have it. */
  has(id: DifferenceId): boolean;
}

/** A member can be replaced by another release at any time, so its version is read again after this time. */
const validMs = 1_000;

/** Reads the releases of the other members on demand. It remembers the last release of a member that is down. */
export class MemberReleases {
  private readonly deps: MemberReleasesDeps;
  private readonly pollTimeoutMs: number;
  private known = new Map<bigint, PeerVersion | undefined>();
  private validUntilMs = Number.NEGATIVE_INFINITY;
  private polling: Promise<void> | undefined;

  constructor(deps: MemberReleasesDeps, pollTimeoutMs: number) {
    this.deps = deps;
    this.pollTimeoutMs = pollTimeoutMs;
  }

  async read(): Promise<MemberRelease[]> {
    const isValid = this.deps.clock.nowMs() < this.validUntilMs && this.others().every(({ id }) => this.known.has(id));
    if (!isValid) {
      this.polling ??= this.poll();
      await this.polling;
    }
    return this.others().map((member) => this.releaseOf(member));
  }

  private others(): MemberInfo[] {
    return this.deps.cluster.members.filter(({ id }) => id !== this.deps.memberId);
  }

  private async poll(): Promise<void> {
    const versions = await pollVersions(this.deps, this.others(), this.pollTimeoutMs);
    this.known = new Map([...versions].map(([id, version]) => [id, version ?? this.known.get(id)]));
    this.validUntilMs = this.deps.clock.nowMs() + validMs;
    this.polling = undefined;
  }

  private releaseOf({ id, name }: MemberInfo): MemberRelease {
    const version = this.known.get(id);
    const describe = (release: string) => `${name} (${memberIdText(id)}, ${release})`.trimStart();
    if (version?.isQuorate) return { description: describe('Quorate'), has: () => false };
    if (version !== undefined) {
      return { description: describe(`etcd ${version.server}`), has: (one) => hasDifference(version.server, one) };
    }
    // A cluster of Quorate alone has the newest version. In such a cluster, a member that is down raises no false alarm.
    const clusterVersion = this.deps.cluster.version;
    const isNewest = compareVersions(clusterVersion ?? '', withoutPatch(etcdVersion) ?? '') >= 0;
    return {
      description: describe('version unknown'),
      has: (one) => mayHaveDifference(clusterVersion, one) && (!isNewest || knownDifferences[one].handling === 'avoid'),
    };
  }
}
