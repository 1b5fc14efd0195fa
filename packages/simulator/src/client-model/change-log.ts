import type { KeyEvent, KeyValue } from '@quorate/client';

/** A change of a key. */
export interface Change {
  readonly revision: number;
  readonly key: string;
  /** It is undefined for a delete. */
  readonly value: string | undefined;
}

export const dataPrefix = 'data/';

export function changeOf({ revision, key, current }: KeyEvent): Change {
  return { revision, key, value: current?.value };
}

export function describeChanges(changes: readonly Change[]): string {
  return changes.map(({ revision, key, value }) => `${key}=${value}@${revision};`).join('');
}

export function describeEntries(entries: Iterable<KeyValue>): string {
  return describeState([...entries].map(({ modRevision, key, value }) => ({ revision: modRevision, key, value })));
}

function describeState(puts: Change[]): string {
  return describeChanges(puts.sort((a, b) => (a.key < b.key ? -1 : 1)));
}

/**
 * All changes of one cluster, read without the client library. The checkers compare what programs have seen with it.
 */
export class ChangeLog {
  readonly changes: Change[];
  /** The log is complete up to this revision. */
  revision: number;

  constructor(changes: Change[] = [], revision = 1) {
    this.changes = changes;
    this.revision = revision;
  }

  /** Returns the changes of the data keys after one revision, up to another one. */
  between(after: number, last = this.revision): Change[] {
    return this.changes.filter(
      ({ revision, key }) => revision > after && revision <= last && key.startsWith(dataPrefix),
    );
  }

  /** Describes the data keys at a revision. */
  stateAt(revision: number): string {
    const latest = new Map(this.between(0, revision).map((change) => [change.key, change]));
    return describeState([...latest.values()].filter(({ value }) => value !== undefined));
  }

  has({ revision, key, value }: Change): boolean {
    return this.changes.some((one) => one.revision === revision && one.key === key && one.value === value);
  }
}
