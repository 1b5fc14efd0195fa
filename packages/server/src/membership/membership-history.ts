import { assert } from '@quorate/base';
import type { ConfState } from '@quorate/raft';
import type { MembershipState } from '@quorate/state-machine';

/** The membership after an entry was applied. */
export interface MembershipRecord {
  readonly index: number;
  readonly confState: ConfState;
  readonly state: MembershipState;
}

/**
 * The number of stored changes. It covers all changes that can happen while a database is read for a snapshot, and
 * more.
 */
const recordsMax = 256;

/**
 * Stores the membership after each of the latest changes. The index of a snapshot for another member is known only
 * after later entries may have been applied. Its membership must belong to exactly that index, or the receiver would
 * apply a change twice.
 */
export class MembershipHistory {
  private readonly records: MembershipRecord[] = [];

  /** Adds the membership that is valid from `record.index` on. */
  add(record: MembershipRecord): void {
    const last = this.records.at(-1);
    assert(last === undefined || record.index >= last.index, 'the membership changes with ascending indexes');
    this.records.push(record);
    if (this.records.length > recordsMax) this.records.shift();
  }

  /** Replaces the history with the membership of an installed snapshot. */
  restart(record: MembershipRecord): void {
    this.records.length = 0;
    this.records.push(record);
  }

  /** Returns the membership after the entry of this index; undefined when the history no longer contains it. */
  at(index: number): MembershipRecord | undefined {
    return this.records.findLast((record) => record.index <= index);
  }
}
