import { likelyKinship, mayBeSameHistory, relateHistories } from '@quorate/api';
import type { ComparedFiles } from '@quorate/recovery';

/** Each snapshot of a history provably continues the one before it. `PREFIX.json` holds a list of these. */
export interface SnapshotHistory {
  /** The instance id of the cluster. It is missing with etcd, and for a file that another command has saved. */
  readonly instance?: string | undefined;
  readonly files: readonly string[];
  /** A later snapshot has not continued the history. After a compaction, a second comparison could miss that. */
  readonly hasEnded?: boolean;
}

/** Adds the histories that a new snapshot continues to the history of that snapshot, which comes last in the result. */
export async function joinHistories(
  earlier: readonly SnapshotHistory[],
  saved: SnapshotHistory,
  compare: (last: string, next: string) => Promise<ComparedFiles | undefined>,
): Promise<SnapshotHistory[]> {
  const others: SnapshotHistory[] = [];
  const files: string[] = [];
  for (const history of earlier) {
    // The cluster may get its earlier volumes back, so another instance id does not end a history.
    if (history.hasEnded || !mayBeSameHistory(history, saved)) others.push(history);
    else if (isContinued(history, saved, await compare(history.files.at(-1) as string, saved.files[0] as string)))
      files.push(...history.files);
    else others.push({ ...history, hasEnded: true });
  }
  return [...others, { ...saved, files: [...files, ...saved.files] }];
}

function isContinued(history: SnapshotHistory, saved: SnapshotHistory, files: ComparedFiles | undefined): boolean {
  if (files === undefined) return false;
  const [last, next] = files.histories;
  const relation = relateHistories({ ...last, ...history }, { ...next, ...saved }, files.contents);
  // An old copy of the volumes has the same history, but lacks the later writes.
  return likelyKinship(relation) === 'same' && (next.revision ?? 0) >= (last.revision ?? 0);
}

/** Returns the expired snapshots before the last intact snapshot of a history, and the snapshot that replaces them. */
export async function chooseDeleted(
  { files }: SnapshotHistory,
  checks: Readonly<Record<'isExpired' | 'isIntact', (name: string) => Promise<boolean>>>,
): Promise<{ deleted: string[]; kept: string }> {
  const expired: string[] = [];
  for (const name of files.slice(0, -1)) if (await checks.isExpired(name)) expired.push(name);
  let kept = files.length - 1;
  while (expired.length > 0 && kept > 0 && !(await checks.isIntact(files[kept] as string))) kept--;
  return { deleted: expired.filter((name) => files.indexOf(name) < kept), kept: files[kept] as string };
}
