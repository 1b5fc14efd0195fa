import { type Disk, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { type DataDirectoryLayout, writeFileDurably } from '@quorate/storage';

/** Tells whether the log has all entries and votes that were acknowledged under this member's id. */
export type LogStatus =
  | { readonly kind: 'complete' }
  /** The member has started with an empty directory, and nothing shows so far that it has run before. */
  | { readonly kind: 'unverified' }
  /** The same for a directory that a restore has written. The log itself shows this status, so it is never stored. */
  | { readonly kind: 'restored' }
  /** The member has run before, and does not know in which terms. */
  | { readonly kind: 'lost' }
  /** The member has run before, in no term after `lostTerm`. */
  | { readonly kind: 'recovering'; readonly lostTerm: number }
  /** The log is shorter than the member has told the leader. It may be an old copy. */
  | { readonly kind: 'stale' };

/**
 * Stores the status as one line, such as `lost` or `recovering 7`. A complete log has no file, like every log of etcd.
 */
export class LogStatusFile {
  readonly path: string;
  private readonly disk: Disk;
  private readonly directory: string;
  private saved: Promise<void> = Promise.resolve();

  constructor(disk: Disk, { member }: DataDirectoryLayout) {
    this.disk = disk;
    this.directory = member;
    this.path = `${member}/quorate.log-status`;
  }

  async load(): Promise<LogStatus> {
    if (!(await this.disk.exists(this.path))) return { kind: 'complete' };
    const line = utf8FromBytes(await this.disk.readFile(this.path)).trim();
    if (line === 'unverified' || line === 'stale') return { kind: line };
    const term = /^recovering (\d+)$/.exec(line)?.[1];
    return term === undefined ? { kind: 'lost' } : { kind: 'recovering', lostTerm: Number(term) };
  }

  /** Makes the status durable, after those of earlier calls. */
  save(status: LogStatus): Promise<void> {
    this.saved = this.saved.then(() => this.write(status));
    return this.saved;
  }

  /** Waits for the writes in flight. Their callers get the errors. */
  close(): Promise<void> {
    return this.saved.catch(() => undefined);
  }

  private async write(status: LogStatus): Promise<void> {
    const { disk, path } = this;
    if (status.kind !== 'complete') {
      const line = status.kind === 'recovering' ? `recovering ${status.lostTerm}` : status.kind;
      await writeFileDurably(disk, path, utf8ToBytes(`${line}\n`));
    } else if (await disk.exists(path)) {
      await disk.remove(path);
      await disk.syncDirectory(this.directory);
    }
  }
}
