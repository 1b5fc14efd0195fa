import type { Clock } from '@quorate/base';
import type { StampedMeta } from './checksum-records.ts';
import type { FreePages } from './free-pages.ts';
import type { PageSet } from './page-set.ts';

/** Says which older commits keep their pages, so that a damaged database can go back to one of them. */
export interface KeepOptions {
  /** The older one of the two kept commits has between one and two times this age. */
  readonly ageMs: number;
  /** Limits the space of the pages that only kept commits use. Above it, the older commits are given up. */
  readonly bytesMax: number;
}

export interface KeptCommit {
  readonly meta: StampedMeta;
  readonly used: PageSet;
}

/** Under load a newer commit is kept after this many bytes, which limits the log that must stay. */
const writtenBytesMax = 64 * 1024 * 1024;

/** Keeps the pages of up to two older commits from being reused. */
export class KeptCommits {
  /** The oldest one comes first. */
  commits: readonly KeptCommit[] = [];
  /** Counts the bytes of the commits after the newest kept one. */
  writtenBytes = 0;
  /** While it is true, the commits stay whatever their age. */
  isHeld = false;
  private readonly clock: Clock;
  private readonly free: FreePages;
  private sinceMs: number;

  constructor(clock: Clock, free: FreePages, commits: readonly KeptCommit[]) {
    this.clock = clock;
    this.free = free;
    this.commits = commits;
    this.sinceMs = clock.nowMs();
  }

  /** Call it before a write transaction allocates a page. `last` is the last commit. */
  update(last: KeptCommit, { ageMs, bytesMax }: KeepOptions): void {
    while (this.free.heldCount * last.meta.pageSize > bytesMax) this.keep(this.commits.slice(1));
    const nowMs = this.clock.nowMs();
    const isDue = this.commits.length === 0 || nowMs - this.sinceMs >= ageMs || this.writtenBytes >= writtenBytesMax;
    if (!isDue || this.isHeld || this.commits.at(-1)?.meta.txid === last.meta.txid) return;
    this.keep([...this.commits.slice(-1), { meta: last.meta, used: last.used.copy() }]);
    this.sinceMs = nowMs;
    this.writtenBytes = 0;
  }

  keep(commits: readonly KeptCommit[]): void {
    this.commits = commits;
    this.free.holdPagesOf(commits.map(({ used }) => used));
  }
}
