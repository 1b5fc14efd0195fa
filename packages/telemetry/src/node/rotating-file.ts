import { createReadStream, createWriteStream } from 'node:fs';
import { readdir, rm, unlink } from 'node:fs/promises';
import { basename, dirname, extname, join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import { type FileCalls, rename } from './file-calls.ts';
import { LogFile } from './log-file.ts';
import type { LogRotation } from './log-output.ts';

const megabyte = 1024 * 1024;
const dayMs = 24 * 3_600_000;

/**
 * A log file that is rotated when it is full. The names of the rotated files are those of etcd:
 *
 *     etcd.log                              the current file
 *     etcd-2006-01-02T15-04-05.000.log      a file that was rotated at this time
 *     etcd-2006-01-02T15-04-05.000.log.gz   the same file after its compression
 */
export class RotatingFile extends LogFile {
  private readonly rotation: LogRotation;
  private readonly now: () => Date;
  private isRenaming = false;
  private cleaning: Promise<void> = Promise.resolve();

  constructor(path: string, rotation: LogRotation, now = () => new Date()) {
    super(path, 0o600, true);
    this.rotation = rotation;
    this.now = now;
  }

  /** If the rotation fails, the write fails too, so that the file never exceeds its limit. */
  protected override *openFor(byteCount: number): FileCalls<void> {
    yield* super.openFor(byteCount);
    const isFull = this.sizeBytes > 0 && this.sizeBytes + byteCount > this.rotation.sizeMegabytesMax * megabyte;
    // The process may exit while another thread renames the file. A second rename could overwrite the rotated file.
    if (!isFull || this.isRenaming) return;
    yield* this.rotate();
    yield* super.openFor(byteCount);
  }

  /** Waits for the compression and removal of rotated files. */
  flush(): Promise<void> {
    return this.cleaning;
  }

  private *rotate(): FileCalls<void> {
    yield* this.release();
    this.isRenaming = true;
    try {
      yield* rename(this.path, this.backupName());
    } catch (error) {
      // Someone has moved the file or its folder away, which has the same effect.
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    } finally {
      this.isRenaming = false;
    }
    // If a rotated file cannot be compressed or removed, it stays, and logging continues.
    this.cleaning = this.cleaning.then(() => this.clean()).catch(() => {});
  }

  private backupName(): string {
    const extension = extname(this.path);
    const stem = basename(this.path, extension);
    const now = this.now();
    const shiftMs = this.rotation.inLocalTime ? -now.getTimezoneOffset() * 60_000 : 0;
    const time = new Date(now.getTime() + shiftMs).toISOString().slice(0, -1).replaceAll(':', '-');
    return join(dirname(this.path), `${stem}-${time}${extension}`);
  }

  /** Removes the rotated files that are too many or too old, and compresses the others. */
  private async clean(): Promise<void> {
    const { backupsMax, ageDaysMax, compresses } = this.rotation;
    const backups = await this.backups();
    const oldestMs = ageDaysMax === 0 ? Number.NEGATIVE_INFINITY : this.now().getTime() - ageDaysMax * dayMs;
    const isKept = ({ timeMs }: { timeMs: number }, i: number) =>
      (backupsMax === 0 || i < backupsMax) && timeMs >= oldestMs;
    // The removal comes first, because it frees the space that the compression needs.
    for (const [i, backup] of backups.entries()) if (!isKept(backup, i)) await unlink(backup.path);
    for (const { path } of backups.filter(isKept)) if (compresses && !path.endsWith('.gz')) await compress(path);
  }

  /** Returns the rotated files, the newest first. */
  private async backups(): Promise<{ readonly path: string; readonly timeMs: number }[]> {
    const extension = extname(this.path);
    const stem = `${basename(this.path, extension)}-`;
    const folder = dirname(this.path);
    const found: { path: string; timeMs: number }[] = [];
    for (const name of await readdir(folder)) {
      const bare = name.endsWith('.gz') ? name.slice(0, -3) : name;
      if (!bare.startsWith(stem) || !bare.endsWith(extension)) continue;
      const time = bare.slice(stem.length, bare.length - extension.length);
      const match = /^(\d{4}-\d\d-\d\dT)(\d\d)-(\d\d)-(\d\d\.\d{3})$/.exec(time);
      if (!match) continue;
      const zone = this.rotation.inLocalTime ? '' : 'Z';
      const timeMs = Date.parse(`${match[1]}${match[2]}:${match[3]}:${match[4]}${zone}`);
      found.push({ path: join(folder, name), timeMs });
    }
    return found.sort((a, b) => b.timeMs - a.timeMs);
  }
}

async function compress(path: string): Promise<void> {
  try {
    await pipeline(createReadStream(path), createGzip(), createWriteStream(`${path}.gz`, { mode: 0o600 }));
  } catch (error) {
    // A full disk leaves a part of the file, which would count as a rotated file.
    await rm(`${path}.gz`, { force: true });
    throw error;
  }
  await unlink(path);
}
