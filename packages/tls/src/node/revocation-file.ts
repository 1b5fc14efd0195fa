import { readFile } from 'node:fs/promises';
import { CodedError, type Logger } from '@quorate/base';
import type { ParsedCertificate } from './parsed-certificate.ts';
import { problemText } from './problems.ts';
import { RevocationLists } from './revocation-list.ts';
import { versionOfFiles } from './tls-files.ts';

type State = { readonly lists: RevocationLists } | { readonly problem: string; readonly mayBeTemporary: boolean };

/**
 * A file with revocation lists, which is read again when it changes. While the file is unreadable, all new connections
 * are rejected, as in etcd. The previous lists would admit the clients that the new file was meant to revoke.
 */
export class RevocationFile {
  private readonly logger: Logger;
  private readonly path: string;
  private fileVersion = '';
  private state: State = { problem: 'not read', mayBeTemporary: true };

  constructor(logger: Logger, path: string) {
    this.logger = logger;
    this.path = path;
  }

  problemOfSent(chain: readonly ParsedCertificate[]): string | undefined {
    return 'problem' in this.state ? this.state.problem : this.state.lists.problemOfSent(chain);
  }

  problemOfAnchor(anchor: ParsedCertificate): string | undefined {
    return 'lists' in this.state ? this.state.lists.problemOfAnchor(anchor) : undefined;
  }

  /** @param onRead is called as soon as new lists apply */
  async refresh(onRead: () => void): Promise<void> {
    const fileVersion = await versionOfFiles([this.path]);
    const hasChanged = fileVersion !== this.fileVersion;
    if (!hasChanged && !('problem' in this.state && this.state.mayBeTemporary)) return;
    this.fileVersion = fileVersion;
    try {
      this.state = { lists: new RevocationLists(await readFile(this.path)) };
    } catch (error) {
      const problem = problemText(error);
      // An error of the file system, such as too many open files, can end although the file stays the same.
      this.state = { problem, mayBeTemporary: !(error instanceof CodedError) };
      if (hasChanged) this.logger.warn('failed to read the revocation list', { 'crl-file': this.path, error: problem });
      return;
    }
    onRead();
  }
}
