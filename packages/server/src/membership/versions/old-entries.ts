import { mayHaveDifference } from '@quorate/api';
import type { AppliedEntries, RaftStatus, Snapshotter } from '@quorate/replica/core';
import type { AuthStore, Cluster } from '@quorate/state-machine';
import type { MemberPart } from '../../contracts/member-part.ts';
import { isOldVersion } from './cluster-version.ts';

export interface OldEntriesDeps {
  readonly cluster: Pick<Cluster, 'version'>;
  readonly auth: Pick<AuthStore, 'isEnabled'>;
  readonly snapshotter: Pick<Snapshotter, 'force' | 'dropThrough'>;
  /** Returns whether the state of the member is that of this index, and is not ahead of it. */
  readonly canSave: (index: number) => boolean;
}

/**
 * Makes sure that a new member gets a snapshot if an old etcd has applied a part of the log. That etcd may have applied
 * some entries differently. A member that reads these entries again would then differ from all other members, and after
 * the last etcd has left, no member could report that.
 */
export class OldEntries implements MemberPart {
  private readonly deps: OldEntriesDeps;
  private hasOldEntries: boolean;

  constructor(deps: OldEntriesDeps) {
    this.deps = deps;
    this.hasOldEntries = isOldVersion(deps.cluster.version);
  }

  clusterVersionChanged(previous: string | undefined, version: string): void {
    this.hasOldEntries ||= isOldVersion(version);
    // After a restart, the version no longer tells of the old entries. The log then begins after this snapshot.
    if (isOldVersion(previous) && !isOldVersion(version)) this.deps.snapshotter.force();
  }

  /** A new member that runs etcd 3.7 would stop on this entry. */
  invalidTextApplied(): void {
    this.hasOldEntries = true;
  }

  entriesApplied(entries: AppliedEntries, raft: RaftStatus): void {
    const { auth, cluster, canSave, snapshotter } = this.deps;
    if (!this.hasOldEntries || !canSave(entries.appliedIndex)) return;
    // A snapshot would harm an old etcd that joins. While such an etcd can be a member, reports cover the old entries.
    if (auth.isEnabled && mayHaveDifference(cluster.version, 'snapshot-permissions')) return;
    // A member with an empty log needs a snapshot as soon as the first entry is missing.
    snapshotter.dropThrough(1, entries, raft);
  }
}
