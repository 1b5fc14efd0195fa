import type { BackupStore } from '../backup-store.ts';
import { spanOf } from '../catalog/periods.ts';
import type { Timeline } from '../catalog/timeline.ts';
import { parseRestore, type RestoreFields, restoresFolder } from '../format/names.ts';

/** Reads the records that the restores of earlier releases have left in the target. Without them, commands ask more. */
export function loadRestores(store: BackupStore): Promise<RestoreFields[]> {
  return store.list(restoresFolder).then(
    ({ files }) => files.flatMap((file) => parseRestore(file) ?? []),
    () => [],
  );
}

/** Returns the highest revision that clients may have seen, as far as the target shows it. */
export const highestRevisionOf = (timelines: readonly Timeline[], restores: readonly RestoreFields[]): number =>
  Math.max(
    0,
    ...timelines.map((one) => spanOf(one).lastRevision),
    ...restores.map(({ revision, bump }) => revision + bump),
  );
