import { silentLogger } from '@quorate/base';
import { ChecksumFile } from './checksum-file.ts';
import { type CommitChange, checksumPathOf, encodeRecord, type StampedMeta } from './checksum-records.ts';
import type { DatabaseDeps } from './database-options.ts';
import type { FreePages } from './free-pages.ts';
import { type KeepOptions, type KeptCommit, KeptCommits } from './kept-commits.ts';
import type { LoadedChecksums } from './load-checksums.ts';
import type { CommitMark, Meta } from './meta.ts';
import { appendRun, forEachSlot, type PageChecksums } from './page-checksums.ts';
import { PageSet } from './page-set.ts';
import { Slice } from './slice.ts';
import type { NewPage } from './write-pages.ts';

/** Follows the commits of a database: computes their checksums and stamps, saves those, and keeps older commits. */
export class CheckedCommits {
  readonly checksums: PageChecksums;
  /** The last commit. It has a stamp here even if its meta page has none. */
  private meta: StampedMeta;
  private readonly deps: DatabaseDeps;
  private readonly kept: KeptCommits;
  private readonly loaded: LoadedChecksums;
  private saving: { readonly file: ChecksumFile; readonly options: KeepOptions } | undefined;
  private lastSave: Promise<void> | undefined;
  /** The slots that the write transaction has written, as pairs of id and count. */
  private written: number[] = [];

  constructor(deps: DatabaseDeps, loaded: LoadedChecksums, free: FreePages) {
    this.deps = deps;
    this.loaded = { ...loaded, kept: [] };
    this.checksums = loaded.checksums;
    this.meta = loaded.meta;
    this.kept = new KeptCommits(deps.clock, free, loaded.kept);
  }

  get mark(): CommitMark {
    return this.meta.stamp.mark;
  }

  get oldestMark(): CommitMark {
    return this.kept.commits[0]?.meta.stamp.mark ?? this.mark;
  }

  /** The mark of the newest commit that the checksum file had at the opening. A crash may have interrupted it. */
  get newestSavedMark(): CommitMark {
    return this.loaded.saved?.newestMark ?? this.mark;
  }

  /** The mark of the newest commit that the checksum file showed as complete at the opening. */
  get newestCompletedMark(): CommitMark {
    return this.loaded.saved?.completedMark ?? this.mark;
  }

  get isSaved(): boolean {
    return this.saving?.file.isCurrent === true;
  }

  startSaving(databasePath: string, options: KeepOptions): void {
    const { disk, logger = silentLogger } = this.deps;
    const { saved, meta } = this.loaded;
    const end = saved?.databasePath === databasePath && meta === this.meta ? saved.end : 0;
    const file = new ChecksumFile({ disk, logger }, checksumPathOf(databasePath), end, saved?.firstEnd ?? 0);
    this.saving ??= { file, options };
  }

  async stopSaving(): Promise<void> {
    const { saving } = this;
    this.saving = undefined;
    await this.lastSave;
    await saving?.file.close();
  }

  holdKept(isHeld: boolean): void {
    this.kept.isHeld = isHeld;
  }

  /** @param movesPages the transaction needs all free pages */
  writeBegins(movesPages: boolean): void {
    this.written = [];
    if (movesPages) this.kept.keep([]);
    else if (this.saving !== undefined) this.kept.update(this.last, this.saving.options);
  }

  async addPages(pages: readonly NewPage[], slice: Slice): Promise<void> {
    for (const page of pages) {
      appendRun(this.written, page.id, this.checksums.computeNew(page));
      if (slice.spent()) await slice.rest();
    }
  }

  /** Stamps a commit whose pages are all added. */
  stamp(meta: Meta, freed: readonly number[], mark: CommitMark): CommitChange {
    const stamp = { digest: this.checksums.digestAfter(this.written, freed), mark };
    const keptTxids = this.kept.commits.map((commit) => commit.meta.txid);
    return { meta: { ...meta, stamp }, keptTxids, added: this.written, removed: freed };
  }

  /** Writes a commit to the checksum file, before its meta page is written. It never rejects. */
  save(change: CommitChange): Promise<void> | undefined {
    this.lastSave = this.saving && this.write(this.saving.file, change);
    return this.lastSave;
  }

  private async write(file: ChecksumFile, change: CommitChange): Promise<void> {
    const slice = new Slice(this.deps.clock);
    const records: Uint8Array[] = [];
    for (const each of [...(file.needsRewrite ? await this.history(slice) : []), change])
      records.push(await encodeRecord(each, this.checksums, slice));
    await file.write(records);
  }

  /** Notes in the checksum file that the meta page of the saved commit is durable. It never rejects. */
  confirm(): Promise<void> | undefined {
    this.lastSave = this.saving?.file.confirm();
    return this.lastSave;
  }

  committed({ meta, added, removed }: CommitChange): void {
    const { checksums, kept } = this;
    this.meta = meta;
    for (let i = 1; i < added.length; i += 2) kept.writtenBytes += (added[i] as number) * meta.pageSize;
    forEachSlot(added, checksums.use.bind(checksums));
    forEachSlot(removed, checksums.release.bind(checksums));
  }

  private get last(): KeptCommit {
    return { meta: this.meta, used: this.checksums.used };
  }

  /** Returns the kept commits and the last commit. */
  private async history(slice: Slice): Promise<CommitChange[]> {
    const changes: CommitChange[] = [];
    let before = new PageSet();
    for (const { meta, used } of [...this.kept.commits.filter((one) => one.meta !== this.meta), this.last]) {
      const [added, removed] = [await runsOf(used.ids(before), slice), await runsOf(before.ids(used), slice)];
      changes.push({ meta, added, removed, keptTxids: changes.map((change) => change.meta.txid) });
      before = used;
    }
    return changes;
  }
}

async function runsOf(ids: Iterable<number>, slice: Slice): Promise<number[]> {
  const runs: number[] = [];
  for (const id of ids) {
    appendRun(runs, id, 1);
    if (slice.spent()) await slice.rest();
  }
  return runs;
}
