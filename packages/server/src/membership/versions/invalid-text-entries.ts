import type { AppliedEntries, RaftStatus, Snapshotter } from '@quorate/replica/core';
import type { AuthStore } from '@quorate/state-machine';
import type { MemberPart } from '../../contracts/member-part.ts';

export interface InvalidTextEntriesDeps {
  readonly auth: Pick<AuthStore, 'isEnabled' | 'records'>;
  readonly snapshotter: Pick<Snapshotter, 'force' | 'isSaving' | 'whenSaved' | 'entriesApplied'>;
}

/**
 * Makes a snapshot after an entry with text that is not UTF-8. etcd 3.7 reads the log after the last snapshot when it
 * starts on this member's directory, and stops on such an entry.
 */
export class InvalidTextEntries implements MemberPart {
  private readonly deps: InvalidTextEntriesDeps;
  private isDue = false;
  private isStopped = false;
  private waiting: Promise<void> | undefined;

  constructor(deps: InvalidTextEntriesDeps) {
    this.deps = deps;
  }

  invalidTextApplied(texts: readonly string[]): void {
    const { auth, snapshotter } = this.deps;
    // Each write of such a user has the name. etcd 3.7 needs the deletion of the user anyway, which is a later entry.
    if (auth.isEnabled && texts.every((text) => auth.records.user(text) !== undefined)) return;
    snapshotter.force();
    this.isDue = true;
  }

  /** A snapshot in progress does not include this batch, and an idle cluster has no further batch to start the next. */
  entriesApplied(entries: AppliedEntries, raft: RaftStatus): void {
    if (!this.isDue) return;
    this.isDue = false;
    const { snapshotter } = this.deps;
    if (!snapshotter.isSaving || this.isStopped) return;
    this.waiting ??= snapshotter.whenSaved().then(() => {
      this.waiting = undefined;
      snapshotter.entriesApplied(entries, raft);
    });
  }

  /** The snapshot must begin while the database is open. */
  stop(): Promise<void> | undefined {
    this.isStopped = true;
    return this.waiting;
  }
}
