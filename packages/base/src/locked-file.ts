import type { Disk, DiskFile, OpenOptions } from './disk.ts';

export interface LockRequest extends OpenOptions {
  readonly kind: 'exclusive' | 'shared';
  /**
   * Resolves when it is time for the next attempt, or throws to give up. It is called each time the file is locked
   * elsewhere.
   */
  readonly onLocked: (file: DiskFile) => Promise<void>;
}

/** Tells whether `path` still names the open file. */
export async function isFileAt(file: DiskFile, path: string): Promise<boolean> {
  return (await file.isAt?.(path)) ?? true;
}

/**
 * Opens and locks the file that `path` names when the lock is granted. The previous holder may have replaced or removed
 * the file.
 */
export async function openLocked(disk: Disk, path: string, request: LockRequest): Promise<DiskFile> {
  for (;;) {
    const file = await disk.open(path, request);
    try {
      if (!(await file.tryLock(request.kind))) await request.onLocked(file);
      else if (await isFileAt(file, path)) return file;
    } catch (error) {
      await file.close();
      throw error;
    }
    await file.close();
  }
}
