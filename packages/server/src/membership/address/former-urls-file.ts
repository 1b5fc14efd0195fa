import { type Disk, type Logger, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import type { Cluster } from '@quorate/state-machine';
import { writeFileDurably } from '@quorate/storage';
import type { MemberPart } from '../../contracts/member-part.ts';

export interface FormerUrlsDeps {
  readonly disk: Disk;
  readonly logger: Logger;
  readonly cluster: Pick<Cluster, 'member'>;
  readonly memberId: bigint;
}

export interface FormerUrlsOptions {
  /** The folder `member` of the data directory. */
  readonly directory: string;
  readonly advertisedUrls: readonly string[];
}

/**
 * Records that the member list has replaced the peer URLs which this member advertises. The list alone does not tell
 * whether the list or the flags have changed. The file has one URL in each line, and exists until the member advertises
 * a listed URL.
 */
export class FormerUrlsFile implements MemberPart {
  private readonly deps: FormerUrlsDeps;
  private readonly options: FormerUrlsOptions;
  private readonly path: string;
  private wasListed = false;
  private saved: Promise<void> = Promise.resolve();

  constructor(deps: FormerUrlsDeps, options: FormerUrlsOptions) {
    this.deps = deps;
    this.options = options;
    this.path = `${options.directory}/quorate.former-urls`;
  }

  /** Tells whether this member has started at URLs from which the list has moved it. */
  async hasAdvertisedUrls(): Promise<boolean> {
    if (this.isListed) return false;
    // A missing or unreadable file proves nothing.
    const text = await this.deps.disk.readFile(this.path).then(utf8FromBytes, () => '');
    return text.split('\n').some((url) => this.options.advertisedUrls.includes(url));
  }

  start(): void {
    this.update();
  }

  membershipChanged(): void {
    this.update();
  }

  snapshotInstalled(): void {
    this.update();
  }

  stop(): Promise<void> {
    return this.saved;
  }

  private get isListed(): boolean {
    const listedUrls = this.deps.cluster.member(this.deps.memberId)?.peerUrls ?? [];
    return listedUrls.some((url) => this.options.advertisedUrls.includes(url));
  }

  private update(): void {
    const { cluster, memberId, logger } = this.deps;
    const { isListed, path } = this;
    if (isListed === this.wasListed || cluster.member(memberId) === undefined) return;
    this.wasListed = isListed;
    this.saved = this.saved
      .then(() => (isListed ? this.remove() : this.write()))
      .catch((error: unknown) => logger.warn('failed to record the former peer URLs', { path, error: String(error) }));
  }

  private write(): Promise<void> {
    return writeFileDurably(this.deps.disk, this.path, utf8ToBytes(`${this.options.advertisedUrls.join('\n')}\n`));
  }

  private async remove(): Promise<void> {
    const { disk } = this.deps;
    if (!(await disk.exists(this.path))) return;
    await disk.remove(this.path);
    await disk.syncDirectory(this.options.directory);
  }
}
