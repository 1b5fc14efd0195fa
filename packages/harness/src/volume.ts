import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  appendFileSync,
  closeSync,
  fstatSync,
  mkdirSync,
  openSync,
  rmSync,
  statfsSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { waitUntil } from '@quorate/testing/network';
import { scratchDir } from './clean-up.ts';
import type { Need } from './missing.ts';
import { Child, run } from './process.ts';
import { programOnPath } from './programs.ts';

export type FileSystem = 'tmpfs' | 'ext4' | 'xfs';

const mebibyte = 1024 * 1024;
const makers = { ext4: 'mkfs.ext4 -q -m0 -b4096', xfs: 'mkfs.xfs -q' };
const unmountTimeoutMs = 30_000;

/** Returns what a check needs to mount a volume with ext4 and to freeze it. */
export function volumePrograms(): Need[] {
  const root: Need = process.getuid?.() === 0 ? { found: true } : { found: false, reason: 'a volume needs root' };
  return [root, ...['unshare', 'mkfs.ext4', 'fsfreeze'].map(programOnPath)];
}

/**
 * A file system in a mount namespace of its own, which ends with the process that holds it. The kernel then unmounts it
 * and frees its loop device.
 */
export class SmallVolume {
  readonly path: string;
  private readonly holder: Child;
  private readonly directory: string;
  private fillers = 0;

  private constructor(holder: Child, directory: string) {
    this.holder = holder;
    this.directory = directory;
    this.path = `/proc/${holder.pid}/root${directory}/mount`;
  }

  /**
   * @throws if the machine does not allow the mount. ext4 and XFS need root and a loop device, and XFS needs 300 MiB.
   */
  static async mount(fileSystem: FileSystem, mebibytes: number): Promise<SmallVolume> {
    const directory = scratchDir('volume');
    const [mountPoint, image] = [`${directory}/mount`, `${directory}/image`];
    mkdirSync(mountPoint);
    let mount = `mount -t tmpfs -o size=${mebibytes}m,mode=700 tmpfs "$0"`;
    if (fileSystem !== 'tmpfs') {
      writeFileSync(image, '');
      truncateSync(image, mebibytes * mebibyte);
      mount = `${makers[fileSystem]} "$1" && mount -o loop "$1" "$0"`;
    }
    const namespaces = process.getuid?.() === 0 ? '-m' : '-rm';
    // The input of the holder ends with this process, even if that is killed.
    const script = `${mount} && echo mounted && exec cat`;
    const holder = new Child('unshare', [namespaces, 'sh', '-c', script, mountPoint, image]);
    await holder.waitForLog(/^mounted$/m);
    return new SmallVolume(holder, directory);
  }

  get availableBytes(): number {
    const { bavail, bsize } = statfsSync(this.path);
    return bavail * bsize;
  }

  /** Takes the free space, as another program would. */
  fill(leftBytes = 0): void {
    mkdirSync(`${this.path}/other`, { recursive: true });
    const bulkBytes = this.availableBytes - Math.max(leftBytes, mebibyte);
    if (bulkBytes > 0) spawnSync('fallocate', ['-l', `${bulkBytes}`, `${this.path}/other/${this.fillers++}`]);
    if (leftBytes > 0) return;
    for (const size of [64 * 1024, 4096]) {
      try {
        for (;;) appendFileSync(`${this.path}/other/rest`, Buffer.alloc(size));
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
      }
    }
  }

  empty(): void {
    rmSync(`${this.path}/other`, { recursive: true, force: true });
  }

  /** Blocks each change of a file or of metadata on an ext4 volume. Returns the function that thaws the volume. */
  async freeze(): Promise<() => Promise<void>> {
    // No signal ends a process that waits for a frozen volume. So the shell outlives this process, and thaws the volume
    // when its input ends.
    const script = 'trap "" PIPE; exec 3<"$0"; fsfreeze -f /dev/fd/3 || exit; echo; read _; fsfreeze -u /dev/fd/3';
    const shell = spawn('sh', ['-c', script, this.path], { detached: true, stdio: ['pipe', 'pipe', 'inherit'] });
    const exit = once(shell, 'exit');
    await Promise.race([once(shell.stdout, 'data'), exit]);
    if (shell.exitCode !== null) throw new Error(`cannot freeze ${this.path}`);
    return async () => {
      shell.stdin.end();
      await exit;
    };
  }

  /**
   * Shuts ext4 or XFS down without a flush of its journal, so that it loses all that it has not yet sent to its device.
   * Each access then fails until {@link remount}.
   */
  cutPower(): void {
    const root = openSync(this.path, 'r');
    try {
      // Without the mount, the call would shut down the file system of the temporary directory.
      if (fstatSync(root).dev === statSync(this.directory).dev) throw new Error(`${this.path} is not mounted`);
      const args = ['-x', '-c', 'shutdown', '/dev/fd/3'];
      const { status, stderr, error } = spawnSync('xfs_io', args, { stdio: ['ignore', 'ignore', 'pipe', root] });
      if (status !== 0) throw new Error(`cannot shut down ${this.path}: ${error ?? stderr}`);
    } finally {
      closeSync(root);
    }
  }

  /** Mounts ext4 or XFS again at the same path, when all programs have closed their files there. */
  async remount(): Promise<void> {
    const [mountPoint, image] = [`${this.directory}/mount`, `${this.directory}/image`];
    const inside = (...words: string[]) => run('nsenter', ['-m', '-t', `${this.holder.pid}`, ...words]);
    const isUnmounted = async () => (await inside('umount', mountPoint)).exit === 0;
    await waitUntil(`${this.path} to be unused`, unmountTimeoutMs, isUnmounted);
    const { exit, stderr } = await inside('mount', '-o', 'loop', image, mountPoint);
    if (exit !== 0) throw new Error(`cannot mount ${image}: ${stderr}`);
  }

  async close(): Promise<void> {
    await this.holder.stop('SIGKILL');
  }
}
