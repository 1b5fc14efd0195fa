import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, realpathSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { removeScratchDir, scratchDir } from '@quorate/harness';

/** A directory on a block device whose writes the kernel counts. */
export interface CountedDisk {
  readonly directory: string;
  /** Returns the bytes that all programs have written to the device. */
  writtenBytes(): number;
  /** Writes what the kernel has cached. */
  flush(): void;
  close(): void;
}

const imageBytes = 2 ** 30;
/** The statistics of Linux use this unit for every device. */
const sectorBytes = 512;
const writtenSectorsField = 6;

const succeeds = (command: string, ...args: string[]): boolean => spawnSync(command, args).status === 0;

/** Returns undefined if the directory is not on one block device, as with tmpfs, overlayfs or btrfs. */
export function diskOf(directory: string, close = (): void => {}): CountedDisk | undefined {
  const { dev } = statSync(directory, { bigint: true });
  const major = (dev >> 8n) & 0xfffn;
  const minor = (dev & 0xffn) | ((dev >> 12n) & 0xfff00n);
  const statistics = `/sys/dev/block/${major}:${minor}/stat`;
  if (!existsSync(statistics)) return undefined;
  return {
    directory: realpathSync(directory),
    writtenBytes: () => Number(readFileSync(statistics, 'utf8').trim().split(/\s+/)[writtenSectorsField]) * sectorBytes,
    flush: () => void succeeds('sync', '--file-system', directory),
    close,
  };
}

/**
 * Mounts a new ext4 on a loop device, which no other program writes to. Returns undefined without the rights of root.
 */
export function mountOwnDisk(): CountedDisk | undefined {
  const parent = scratchDir('disk');
  const [image, directory] = [`${parent}/image`, `${parent}/mount`];
  writeFileSync(image, '');
  truncateSync(image, imageBytes);
  mkdirSync(directory);
  // Otherwise the kernel would initialize the file system during the measurement.
  const isFormatted = succeeds('mkfs.ext4', '-q', '-b', '4096', '-E', 'lazy_itable_init=0,lazy_journal_init=0', image);
  const isMounted = isFormatted && succeeds('mount', '-o', 'loop', image, directory);
  const close = (): void => {
    process.off('exit', close);
    if (isMounted) succeeds('umount', '--lazy', directory);
    removeScratchDir(parent);
  };
  // The harness removes its directories at the exit, and cannot remove a mount point.
  process.setMaxListeners(process.getMaxListeners() + 1).prependListener('exit', close);
  const disk = isMounted ? diskOf(directory, close) : undefined;
  if (disk === undefined) close();
  return disk;
}
