import type { HashFields } from '../format/names.ts';
import type { ClusterReads } from './cluster-reads.ts';
import { timelineEnd } from './timeline-end.ts';

/**
 * Asks the member for a saved hash again. It differs if the cluster has another history, or if this member or the
 * earlier one is corrupt.
 * @returns false if a compaction has made the comparison impossible @throws CodedError backup/timeline-end
 */
export async function compareHash(reads: ClusterReads, saved: HashFields): Promise<boolean> {
  if (saved.revision < 2 || (await reads.isCompacted(saved.revision - 1))) return false;
  const { compactRevision, hash } = await reads.hash(saved.revision);
  if (compactRevision !== saved.compactRevision) return false;
  if (hash !== saved.hash) throw timelineEnd('differs');
  return true;
}
