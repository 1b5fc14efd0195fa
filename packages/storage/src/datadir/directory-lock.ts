import {
  type CleanupStack,
  type Clock,
  CodedError,
  type Disk,
  type DiskFile,
  delay,
  hasCode,
  type LockRequest,
  type Logger,
  openLocked,
} from '@quorate/base';
import type { DataDirectoryLayout } from './layout.ts';

/** A member serves a directory. A tool changes it or only reads it. Only readers may share it. */
export type DirectoryUse = 'serve' | 'change' | 'read';

/** How long a program waits while another one uses the directory. */
export interface LockWait {
  readonly clock: Clock;
  readonly timeoutMs: number;
}

const ownMember =
  'another member in this process: stop that member first, or keep it in globalThis if a hot reload repeats the start';

const retryMs = 100;
/** A program logs that it waits after this number of attempts. */
const quietAttempts = 20;

/**
 * Takes the locks of a data directory and adds them to `held`. Two files let a member tell a tool, for which it waits,
 * from another member:
 *
 *                           serve       change      read
 *     quorate.lock          exclusive   shared      shared
 *     quorate-tools.lock                exclusive   shared
 *
 * A reader creates neither file. If one is missing, no program has its lock, and the lock of the database protects the
 * reader.
 * @returns the file `quorate.lock`
 * @throws CodedError datadir/locked
 */
export async function lockDirectory(
  { disk, logger }: { readonly disk: Disk; readonly logger: Logger },
  layout: DataDirectoryLayout,
  { use, wait }: { readonly use: DirectoryUse; readonly wait: LockWait | undefined },
  held: CleanupStack,
): Promise<DiskFile | undefined> {
  const startMs = wait?.clock.nowMs() ?? 0;
  let attempts = 0;
  const inUse = (by: string) => new CodedError('datadir/locked', `${layout.root} is in use by ${by}`);
  const waitFor = async (holder: string): Promise<void> => {
    if (wait === undefined || wait.clock.nowMs() - startMs >= wait.timeoutMs) throw inUse(holder);
    if (++attempts === quietAttempts) logger.warn(`waiting for the data directory: ${inUse(holder).message}`);
    await delay(wait.clock, retryMs);
  };
  const lock = async (path: string, kind: LockRequest['kind'], onLocked: LockRequest['onLocked']) => {
    if (use !== 'read') return held.add(await createLocked(disk, path, { kind, onLocked }));
    if (!(await disk.exists(path))) return undefined;
    return held.add(await openLocked(disk, path, { kind, onLocked, isLockFile: true }));
  };
  let file: DiskFile | undefined;
  if (use === 'serve') {
    file = await lock(layout.lock, 'exclusive', async (probe) => {
      if (!(await probe.tryLock('shared'))) throw inUse(probe.hasOtherHandle?.() ? ownMember : 'another member');
      await probe.close();
      await waitFor('a tool');
    });
  } else {
    file = await lock(layout.lock, 'shared', () => waitFor('a running member'));
    const kind = use === 'read' ? 'shared' : 'exclusive';
    await lock(`${layout.member}/quorate-tools.lock`, kind, () => waitFor('another tool'));
  }
  // etcd unlocks its database while it defragments or replaces it, but never its log.
  while (use !== 'read' && (await isLogLocked(disk, layout.wal)))
    await waitFor(`etcd, or by another member with its log in ${layout.wal}`);
  return file;
}

/** A tool that runs as root may create the file, and the user of the member must still be able to lock it. */
async function createLocked(disk: Disk, path: string, request: LockRequest): Promise<DiskFile> {
  const options = { ...request, isLockFile: true, create: true, mode: 0o644 };
  try {
    return await openLocked(disk, path, { ...options, write: true });
  } catch (error) {
    if (!hasCode(error, 'io/EACCES')) throw error;
    return openLocked(disk, path, options);
  }
}

/** Tells whether a member or etcd has the log in this directory open. */
export async function isLogLocked(disk: Disk, directory: string): Promise<boolean> {
  if (!(await disk.exists(directory))) return false;
  const last = (await disk.list(directory)).findLast((name) => name.endsWith('.wal'));
  if (last === undefined) return false;
  const file = await disk.open(`${directory}/${last}`);
  return file.isLockedElsewhere().finally(() => file.close());
}
