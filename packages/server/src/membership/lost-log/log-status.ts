import { CodedError, type Disk, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import type { DataDirectoryLayout } from '@quorate/storage';
import { type AdviceConfig, replaceAdvice } from '../bootstrap/recovery-advice.ts';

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

/** Stores the status as one line, such as `lost` or `recovering 7`. A complete log has no file, like every log of etcd. */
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
    if (status.kind === 'complete') {
      if (!(await disk.exists(path))) return;
      await disk.remove(path);
    } else {
      const line = status.kind === 'recovering' ? `recovering ${status.lostTerm}` : status.kind;
      const file = await disk.open(`${path}.tmp`, { write: true, create: true });
      try {
        await file.truncate(0);
        await file.writeAndDatasync([utf8ToBytes(`${line}\n`)], 0);
      } finally {
        await file.close();
      }
      await disk.rename(file.path, path);
    }
    await disk.syncDirectory(this.directory);
  }
}

/** Returns the error with which a member refuses to run on a stale log. */
export function staleLogError(finding: string, config: AdviceConfig, id: bigint, statusPath: string): CodedError {
  return new CodedError(
    'member/stale-log',
    `${finding} This member lacks entries that it has acknowledged, for example because its disk is from an old image. ` +
      `${replaceAdvice(config, id)} To set the whole cluster back instead, stop all members first, and delete ${statusPath} if it exists.`,
  );
}

/** Returns the error of a restored member that meets the cluster from before the restore, which has the same ids and another history. */
export function oldClusterError({ dataDir }: AdviceConfig): CodedError {
  return new CodedError(
    'member/old-cluster',
    `${dataDir} was restored from a backup, but other members still run with the data from before. To restore the cluster, stop all members ` +
      'and restore each from the same file. To repair only this member, start it with an empty directory and --initial-cluster-state=existing.',
  );
}
