import { crc32c, utf8ToBytes } from '@quorate/base';
import type { BackupStore } from '../backup-store.ts';
import { bumpStep } from '../catalog/histories.ts';
import { hex32, parseRestore, type RestoreFields, restoreName, restoresFolder } from '../format/names.ts';

/** A member that is about to be restored. */
export type PlannedRestore = Omit<RestoreFields, 'bump'>;

const checksumOf = (value: unknown): string => hex32(crc32c(0, utf8ToBytes(JSON.stringify(value))));

/** @param cluster is equal for all members of the new cluster */
export function restoreOf(
  timeline: string,
  revision: number,
  cluster: readonly string[],
  member: string,
): PlannedRestore {
  return { revision, restore: checksumOf([timeline, revision, cluster]), member: checksumOf(member) };
}

export async function loadRestores(store: BackupStore): Promise<RestoreFields[]> {
  return (await store.list(restoresFolder)).files.flatMap((file) => parseRestore(file) ?? []);
}

/** Leaves a record in the target, because a job may not have saved the restored cluster before the next restore. */
export function recordRestore(store: BackupStore, fields: RestoreFields): Promise<void> {
  const { revision, bump, restore, member } = fields;
  return store.write(restoreName(fields), utf8ToBytes(`${JSON.stringify({ revision, bump, restore, member })}\n`));
}

/**
 * Returns a bump that leads far above every revision that clients may have seen. The other members of the last restore
 * get its bump.
 * @param highestSaved the highest revision of all timelines
 */
export function chooseBump(own: PlannedRestore, records: readonly RestoreFields[], highestSaved: number): number {
  const startOf = ({ revision, bump }: RestoreFields) => revision + bump;
  const highestRestored = records.reduce((start, record) => Math.max(start, startOf(record)), 0);
  const peers = records.filter((record) => startOf(record) === highestRestored && record.restore === own.restore);
  const isLast = highestSaved < highestRestored + bumpStep / 2;
  if (peers[0] !== undefined && isLast && peers.every(({ member }) => member !== own.member)) return peers[0].bump;
  return bumpStep * (1 + Math.round((Math.max(highestSaved, highestRestored) - own.revision) / bumpStep));
}
