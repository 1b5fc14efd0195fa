import { CodedError, type Disk, type DiskFile, type OpenOptions } from '@quorate/base';
import { TolerantDisk } from '@quorate/recovery';
import type { DataDirectoryLayout, Wal } from '@quorate/storage';

export interface RunningFilesDeps {
  readonly disk: Disk;
  readonly layout: DataDirectoryLayout;
  readonly wal: Pick<Wal, 'writtenEnd'>;
  readonly isStopped: () => boolean;
}

/**
 * Shows the files of a running member as its next start would find them: without the member's lock of the database,
 * and without the writes to the log that were not finished when the reader first listed the segments.
 */
export class RunningFiles extends TolerantDisk {
  private readonly deps: RunningFilesDeps;
  private end: Wal['writtenEnd'] | undefined;
  override readonly list: Disk['list'] = async (path) => {
    const { disk, layout, wal } = this.deps;
    if (path !== layout.wal) return disk.list(path);
    this.end ??= wal.writtenEnd;
    const { end } = this;
    return (await disk.list(path)).filter((name) => !name.endsWith('.wal') || name <= end.name);
  };

  constructor(deps: RunningFilesDeps) {
    // Zeros would look like the end of the log.
    super(deps.disk, { filler: 0xff, isWritable: true });
    this.deps = deps;
  }

  /** Reads throw the code `io/stopped` as soon as the member stops. */
  override async open(path: string, options?: OpenOptions): Promise<DiskFile> {
    const file = await super.open(path, options);
    if (options?.write === true) return file;
    const { layout, isStopped } = this.deps;
    const { end = this.deps.wal.writtenEnd } = this;
    const endPosition = path === `${layout.wal}/${end.name}` ? end.position : Number.POSITIVE_INFINITY;
    const cut = (target: Uint8Array, position: number, count: number) => {
      if (isStopped()) throw new CodedError('io/stopped', 'the member stops');
      target.fill(0, Math.max(0, endPosition - position), count);
      return count;
    };
    return {
      ...file,
      readSync: (target, position) => cut(target, position, file.readSync(target, position)),
      read: async (target, position) => cut(target, position, await file.read(target, position)),
      tryLock: (kind) => (path === layout.database ? Promise.resolve(true) : file.tryLock(kind)),
    };
  }
}
