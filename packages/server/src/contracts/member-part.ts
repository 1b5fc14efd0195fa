import type { ConfState } from '@quorate/raft';
import type { AppliedEntries, RaftStatus, RoleStatus } from '@quorate/replica/core';
import type { ApplyResult, ChangeOutcome, Divergence } from '@quorate/state-machine';

/** A part of a member. The member starts, informs and stops its parts, in the order of its list. */
export interface MemberPart {
  start?(): void;
  stop?(): void | Promise<void>;
  /** The raft role, the leader or the term has changed. */
  roleChanged?(role: RoleStatus): void;
  /** A batch of entries was applied, or a snapshot that contains them was installed. */
  entriesApplied?(entries: AppliedEntries, raft: RaftStatus): void;
  /** A snapshot from the leader has replaced the member's data. */
  snapshotInstalled?(entries: AppliedEntries, raft: RaftStatus): void;
  /** This event and the next three occur while their entry is being applied, before the applied index includes it. */
  membershipChanged?(outcome: ChangeOutcome, confState: ConfState): void;
  /** A member has published its name and client URLs. */
  attributesChanged?(): void;
  clusterVersionChanged?(previous: string | undefined, version: string): void;
  /** A write was applied although the database is above its quota. */
  quotaExceeded?(): void;
  /** Some releases of etcd apply the entry with this index differently. */
  entryDiverged?(divergence: Divergence, index: number): void;
  /** An applied entry has these names or passwords, which are not UTF-8. This includes an entry that is read again. */
  invalidTextApplied?(texts: readonly string[]): void;
  /** A proposal of this member was applied after its call had failed, for example with a timeout. */
  lateEntryApplied?(data: Uint8Array, result: ApplyResult): void;
  /** The log is now known to have everything that this member has acknowledged. */
  logCompleted?(raft: RaftStatus): void;
}

/** Sends an event to all parts. Through it a part informs those that are created after it. */
export type Notify = (event: (part: MemberPart, entries: AppliedEntries, raft: RaftStatus) => void) => void;
