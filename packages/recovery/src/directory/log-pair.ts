import { findCommits } from '@quorate/bbolt';
import { checkLogPair, type DataDirectoryLayout, type InstanceRecord, outlineLog } from '@quorate/storage';
import type { InspectionDeps } from './inspect-directory.ts';
import { TolerantDisk } from './tolerant-disk.ts';

/**
 * Makes sure that a log on a volume of its own belongs to the database. If one of the two instance files is lost, the
 * log proves that by the id of its member and by the last request of a checkpoint, which is unique.
 * @throws CodedError datadir/foreign-log
 */
export function checkOwnLog(
  given: InspectionDeps,
  layout: DataDirectoryLayout,
  { isReadOnly = false } = {},
): Promise<void> {
  const provesPair = async ({ memberId }: InstanceRecord) => {
    const deps = { ...given, disk: new TolerantDisk(given.disk) };
    const commits = (await deps.disk.exists(layout.database)) ? await findCommits(deps, layout.database) : [];
    const marks = commits.flatMap(({ meta }) => meta.stamp?.mark ?? []).sort((a, b) => b.index - a.index);
    // Two histories may share their older requests.
    const [mark] = marks;
    if (mark === undefined) return false;
    const log = await outlineLog(deps, layout.wal, { durableIndex: 0, sampled: new Set([mark.index]) });
    return log.metadata?.nodeId === memberId && log.samples.get(mark.index) === mark.checksum;
  };
  return checkLogPair(given.disk, layout, { isReadOnly, provesPair });
}
