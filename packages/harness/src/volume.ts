import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdirSync, rmSync, statfsSync, truncateSync, writeFileSync } from 'node:fs';
import { scratchDir } from './clean-up.ts';
import type { Need } from './missing.ts';
import { Child } from './process.ts';
import { programOnPath } from './programs.ts';

export type FileSystem = 'tmpfs' | 'ext4';

const mebibyte = 1024 * 1024;

/** Returns what a check needs to mount a volume with ext4 and to freeze it. */
export function volumePrograms(): Need[] {
  const root: Need = process.getuid?.() === 0 ? { found: true } : { found: false, reason: 'a volume needs root' };
  return [root, ...['unshare', 'mkfs.ext4', 'fsfreeze'].map(programOnPath)];
}

/** A file system in a mount namespace of its own, which ends with the process that holds it. */
export class SmallVolume {
  readonly path: string;
  private readonly holder: Child;
  private fillers = 0;

  private constructor(holder: Child, mountPoint: string) {
    this.holder = holder;
    this.path = `/proc/${holder.pid}/root${mountPoint}`;
  }

  /** @throws if the machine does not allow the mount. ext4 needs root and a loop device. */
  static async mount(fileSystem: FileSystem, mebibytes: number): Promise<SmallVolume> {
    const directory = scratchDir('volume');
    const [mountPoint, image] = [`${directory}/mount`, `${directory}/image`];
    mkdirSync(mountPoint);
    let mount = `mount -t tmpfs -o size=${mebibytes}m,mode=700 tmpfs "$0"`;
    if (fileSystem === 'ext4') {
      writeFileSync(image, '');
      truncateSync(image, mebibytes * mebibyte);
      mount = 'mkfs.ext4 -q -m0 -b4096 "$1" && mount -o loop "$1" "$0"';
    }
    const namespaces = process.getuid?.() === 0 ? '-m' : '-rm';
    const script = `${mount} && echo mounted && exec sleep infinity`;
    const holder = new Child('unshare', [namespaces, 'sh', '-c', script, mountPoint, image]);
    await holder.waitForLog(/^mounted$/m);
    return new SmallVolume(holder, mountPoint);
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

  async close(): Promise<void> {
    await this.holder.stop('SIGKILL');
  }
}
