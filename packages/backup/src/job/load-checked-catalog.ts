import type { BackupStore } from '../backup-store.ts';
import { loadCatalog } from '../catalog/load-catalog.ts';
import type { Timeline } from '../catalog/timeline.ts';

/**
 * Lists the timelines without the files that have failed the check of a job. A restore still tries these files.
 * @param damaged receives the names that the manifests record
 */
export async function loadCheckedCatalog(store: BackupStore, damaged = new Set<string>()): Promise<Timeline[]> {
  const timelines = await loadCatalog(store, damaged);
  const recorded = timelines.flatMap(({ manifest }) => manifest.damaged ?? []).filter((name) => !damaged.has(name));
  for (const name of recorded) damaged.add(name);
  return recorded.length === 0 ? timelines : loadCatalog(store, damaged);
}
