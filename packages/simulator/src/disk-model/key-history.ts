import { etcdserverpb, type mvccpb } from '@quorate/api';
import { latin1FromBytes } from '@quorate/base';
import { type Entry, EntryType } from '@quorate/raft';

interface Change {
  readonly revision: number;
  /** It is undefined after a delete. */
  readonly value: string | undefined;
}

/** The right value of each key at each revision, from the entries in the order in which they were first applied. */
export class KeyHistory {
  revision = 1;
  /** The index of the entry that has made each revision. */
  readonly indexes = new Map<number, number>();
  private readonly changes = new Map<string, Change[]>();
  private index = 0;

  /** A restored cluster has a new log, which begins with a snapshot. */
  beginLog(snapshotIndex: number): void {
    this.index = snapshotIndex;
  }

  /** @returns false if an earlier entry is unknown, because only a healing has applied it */
  apply({ index, type, data }: Entry): boolean {
    if (index !== this.index + 1) return index <= this.index;
    this.index = index;
    if (type !== EntryType.Normal || data.length === 0) return true;
    const { put, deleteRange } = etcdserverpb.InternalRaftRequest.decode(data);
    const request = put ?? deleteRange;
    if (request === undefined) return true;
    const key = latin1FromBytes(request.key);
    if (put === undefined && this.at(key, this.revision) === undefined) return true;
    const changes = this.changes.get(key) ?? [];
    changes.push({ revision: ++this.revision, value: put && latin1FromBytes(put.value) });
    this.changes.set(key, changes);
    this.indexes.set(this.revision, index);
    return true;
  }

  /** Returns the put that has given a key its value at a revision. */
  at(key: string, revision: number): Change | undefined {
    const change = this.changes.get(key)?.findLast((each) => each.revision <= revision);
    return change?.value === undefined ? undefined : change;
  }

  /** Tells whether these are the newest keys, except for one change by each unapplied entry up to this index. */
  leadsTo(pairs: readonly mvccpb.KeyValue[], lastIndex: number): boolean {
    const values = new Map(pairs.map(({ key, value }) => [latin1FromBytes(key), latin1FromBytes(value)]));
    const keys = [...new Set([...this.changes.keys(), ...values.keys()])];
    const changed = keys.filter((key) => this.at(key, this.revision)?.value !== values.get(key));
    return changed.length <= Math.max(0, lastIndex - this.index);
  }

  /** Tells whether these are exactly the keys of a revision. */
  matches(pairs: readonly mvccpb.KeyValue[], revision: number): boolean {
    const count = [...this.changes.keys()].filter((key) => this.at(key, revision) !== undefined).length;
    const isRight = ({ key, value, modRevision }: mvccpb.KeyValue) => {
      const change = this.at(latin1FromBytes(key), revision);
      return change?.revision === Number(modRevision) && change.value === latin1FromBytes(value);
    };
    return revision <= this.revision && pairs.length === count && pairs.every(isRight);
  }
}
