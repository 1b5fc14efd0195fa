import type { Clock, Disk, Logger } from '@quorate/base';
import { type DataDirectoryLayout, readInstanceId } from '@quorate/storage';
import { type Progress, RecoveryFile, type ReplaceWork, type Work } from './recovery-file.ts';
import { RepairHistory, withRepair } from './repair-history.ts';
import { purgeCopies } from './retention.ts';
import { layoutOfCopy, setAside, unusedTime } from './set-aside.ts';

/** Sets the files aside for the work that the journal has, unless an earlier run has done that. */
export async function finishMove(
  disk: Disk,
  layout: DataDirectoryLayout,
  progress: Progress<Work | ReplaceWork>,
): Promise<void> {
  if (progress.isSetAside) return;
  await setAside(disk, layout, progress.timeMs, { keepsRecords: progress.work.kind === 'replace' });
  await new RecoveryFile(disk, layout).save({ ...progress, kind: 'working', isSetAside: true });
}

/**
 * Empties the directory of a member that the autopilot replaces, or finishes that. The caller has the lock.
 * @param startMs the start of the member by the wall clock
 * @returns the files that are set aside, or undefined if an operator's recovery has taken over the directory
 */
export async function replaceFiles(
  deps: { readonly clock: Clock; readonly disk: Disk; readonly logger: Logger },
  layout: DataDirectoryLayout,
  startMs: number,
): Promise<DataDirectoryLayout | undefined> {
  const { disk, clock } = deps;
  const [journal, history] = [new RecoveryFile(disk, layout), new RepairHistory(deps, layout)];
  const found = await journal.load();
  const begin = async (join: ReplaceWork['join']) => {
    const timeMs = await unusedTime(disk, layout, clock.wallMs());
    return { kind: 'working', work: { kind: 'replace', join }, timeMs, isSetAside: false } as const;
  };
  const progress = found === undefined || found.kind === 'joining' ? await begin(found) : found;
  if (progress.kind !== 'working' || progress.work.kind !== 'replace') return undefined;
  const { timeMs } = progress;
  const { join } = progress.work;
  await journal.save(progress);
  await finishMove(disk, layout, progress);
  await purgeCopies(deps, layout, 'replacement', timeMs);
  const instanceId = await readInstanceId(disk, layout);
  await history.update({
    timesMs: withRepair((await history.load()).timesMs, timeMs, startMs),
    copy: instanceId === undefined ? undefined : { timeMs, instanceId },
    damage: undefined,
    isMoving: undefined,
  });
  await (join === undefined ? journal.remove() : journal.save({ ...join, kind: 'joining' }));
  return layoutOfCopy(disk, layout, timeMs);
}
