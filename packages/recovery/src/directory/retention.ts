import { type Disk, hasCode, type Logger, parentOf } from '@quorate/base';
import { type DataDirectoryLayout, isInnerCopy, readInstanceId } from '@quorate/storage';
import { checkSpace } from './check-space.ts';
import { automaticMarkPath, listFiles, listHealings, listSalvages, salvageReportPath } from './file-names.ts';
import { RepairHistory } from './repair-history.ts';
import { layoutOfCopy } from './set-aside.ts';

// A member deletes only files that it has set aside by itself, and only the oldest ones. The files that an operator has
// set aside stay, and so do those of another history.

interface Deps {
  readonly disk: Disk;
  readonly logger: Logger;
}

interface Retention {
  /** The member keeps the files of this many repairs. */
  readonly copiesMax: number;
  /** Returns the times of the copies that the member may delete, the oldest first. */
  times(disk: Disk, layout: DataDirectoryLayout): Promise<number[]>;
  /** Returns the paths of a copy in the order of their removal. */
  paths(disk: Disk, layout: DataDirectoryLayout, timeMs: number, newestMs: number): Promise<string[]>;
}

const retentions = {
  healing: {
    copiesMax: 3,
    times: listHealings,
    paths: async (disk, { snap, wal }, timeMs) =>
      (await listFiles(disk, 'broken', snap, wal)).filter((file) => file.timeMs === timeMs).map(({ path }) => path),
  },
  salvage: {
    copiesMax: 3,
    times: listSalvages,
    async paths(disk, layout, timeMs) {
      const { snap, wal } = await layoutOfCopy(disk, layout, timeMs);
      return [snap, wal, salvageReportPath(layout, timeMs), automaticMarkPath(layout, timeMs)];
    },
  },
  /** The cluster has the data, and the copy from the leader needs the room. */
  replacement: {
    copiesMax: 1,
    async times(disk, layout) {
      const { copy } = await new RepairHistory({ disk }, layout).load();
      return copy !== undefined && copy.instanceId === (await readInstanceId(disk, layout)) ? [copy.timeMs] : [];
    },
    async paths(disk, layout, timeMs, newestMs) {
      const [old, newest] = [await layoutOfCopy(disk, layout, timeMs), await layoutOfCopy(disk, layout, newestMs)];
      const paths: string[] = [];
      for (const part of ['snap', 'wal'] as const) {
        // A part goes only when a newer one has taken its place, and if no operator has set files aside within it.
        const isReplaced = (await disk.exists(newest[part])) && (await disk.exists(old[part]));
        if (isReplaced && !(await disk.list(old[part])).some(isInnerCopy)) paths.push(old[part]);
      }
      return paths;
    },
  },
} satisfies Record<string, Retention>;

/** Deletes the copies for which the repair of this time leaves no place. */
export async function purgeCopies(
  deps: Deps,
  layout: DataDirectoryLayout,
  kind: keyof typeof retentions,
  newestMs: number,
): Promise<void> {
  const { copiesMax, times, paths }: Retention = retentions[kind];
  const older = (await times(deps.disk, layout)).filter((timeMs) => timeMs !== newestMs);
  for (const timeMs of [...older, newestMs].slice(0, -copiesMax))
    await remove(deps, await paths(deps.disk, layout, timeMs, newestMs));
}

/** Tells whether an error comes from a full disk. */
export const isNoSpace = (error: unknown): boolean =>
  hasCode(error, 'disk/no-space') || (error instanceof Error && isNoSpace(error.cause));

/**
 * Runs `work`. While it lacks room, this deletes the files of the oldest healing, and runs it again. A healing loses no
 * write, so these files have none of their own.
 * @param keptFromMs the healings from this time on keep their files
 * @param bytes if less is free, the deletion comes first, so that a vain attempt does not fill the disk
 */
export async function withRoom<Result>(
  deps: Deps,
  layout: DataDirectoryLayout,
  { keptFromMs, bytes = 0 }: { readonly keptFromMs: number; readonly bytes?: number },
  work: () => Promise<Result>,
): Promise<Result> {
  const { times, paths } = retentions.healing;
  for (const timeMs of await times(deps.disk, layout)) {
    if (timeMs >= keptFromMs) break;
    try {
      if (bytes > 0) await checkSpace(deps.disk, layout, { databaseBytes: bytes, logBytes: 0 });
      return await work();
    } catch (error) {
      if (!isNoSpace(error)) throw error;
    }
    await remove(deps, await paths(deps.disk, layout, timeMs));
  }
  return work();
}

/** A copy that cannot be deleted must not stop the repair. */
async function remove({ disk, logger }: Deps, paths: readonly string[]): Promise<void> {
  for (const path of paths) {
    try {
      await disk.removeAll(path);
      if (await disk.exists(parentOf(disk, path))) await disk.syncDirectory(parentOf(disk, path));
      logger.info('purged', { path });
    } catch (error) {
      if (hasCode(error, 'io/stopped')) throw error;
      logger.error('failed to remove file', { path, error: String(error) });
    }
  }
}
