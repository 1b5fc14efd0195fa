/** Describes which events a watcher has received. */
export interface Delivery {
  readonly received: number;
  readonly lost: number;
  readonly duplicated: number;
  /** The number of events that follow a later event, or that no write has caused. */
  readonly misplaced: number;
  /** The reason why the event of the last write has not arrived. */
  readonly error: string | undefined;
}

export const faults = ['lost', 'duplicated', 'misplaced'] as const;

/** Compares the revisions that a watcher has received with the revisions of the writes. */
export function deliveryOf(written: readonly number[], received: readonly number[], error?: string): Delivery {
  const distinct = [...new Set(received)];
  const isMisplaced = (revision: number, index: number): boolean =>
    !written.includes(revision) || revision < (distinct[index - 1] ?? 0);
  return {
    received: received.length,
    lost: written.filter((revision) => !distinct.includes(revision)).length,
    duplicated: received.length - distinct.length,
    misplaced: distinct.filter(isMisplaced).length,
    error,
  };
}

/** Lists the ways in which a watcher has got less from the server under test than from the reference. */
export function shortfalls(found: Delivery, reference: Delivery): string[] {
  // Otherwise a program that never resumes its watch would pass.
  if (reference.error !== undefined) return [`the watch does not continue with the reference: ${reference.error}`];
  const problems = faults
    .filter((fault) => found[fault] > reference[fault])
    .map((fault) => `${found[fault]} events are ${fault}, and ${reference[fault]} with the reference`);
  return found.error === undefined ? problems : [...problems, `the watch does not continue: ${found.error}`];
}
