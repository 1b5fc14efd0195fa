import { allocateUnsafe, type Clock, type DiskFile, emptyBytes } from '@quorate/base';

/** A read from the system's cache is much faster. The limit grows by a millisecond for each megabyte. */
const slowReadMs = 0.2;
/** A slow read adds the weight, and a fast one subtracts 1. Single slow reads come from the scheduler. */
const score = { slowWeight: 8, cold: 24 };
/**
 * Prefetched pages hide whether the file is still cold, so synchronous reads must show it again after some time. That
 * time is a multiple of the last slow read: those reads then block the event loop for about 1% of the time, and a few
 * missing pages do not slow down the lists of the next seconds.
 */
const coldTime = { factor: 300, msMax: 10_000 };
/** The log and the commits need the other two threads of Node's pool. */
const parallelReads = 2;
const readBytesMax = 256 * 1024;

/**
 * Notices when synchronous reads wait for the device, and then loads pages into the system's cache in advance. It drops
 * the bytes, so the pages may change meanwhile, and the later read reports any error.
 */
export class Prefetcher {
  isCold = false;
  private readonly clock: Clock;
  private readonly file: DiskFile;
  private readonly pageSize: number;
  private isClosed = false;
  private slowScore = 0;
  private coldUntilMs = 0;
  private buffer: Uint8Array = emptyBytes;
  private last: Promise<unknown> = Promise.resolve();

  constructor(clock: Clock, file: DiskFile, pageSize: number) {
    this.clock = clock;
    this.file = file;
    this.pageSize = pageSize;
  }

  timedRead(target: Uint8Array, position: number): number {
    const startMs = this.clock.nowMs();
    const count = this.file.readSync(target, position);
    const tookMs = this.clock.nowMs() - startMs;
    const isSlow = tookMs > slowReadMs + count / 1e6;
    this.slowScore = isSlow ? Math.min(this.slowScore + score.slowWeight, score.cold) : Math.max(this.slowScore - 1, 0);
    if (this.slowScore === score.cold) {
      this.isCold = true;
      this.coldUntilMs = startMs + tookMs + Math.min(tookMs * coldTime.factor, coldTime.msMax);
    }
    return count;
  }

  /**
   * Loads all these pages, even if the file no longer counts as cold, because the caller does not ask for them again.
   * Callers take turns.
   * @param bytesOf returns the size of a page
   */
  async load(ids: readonly number[], bytesOf: (id: number) => number): Promise<void> {
    if (this.buffer.length === 0) this.buffer = allocateUnsafe(readBytesMax);
    const spans = this.spansOf(ids, bytesOf).values();
    const work = async () => {
      for (const { start, end } of spans) {
        for (let at = start; at < end && !this.isClosed; at += readBytesMax)
          await this.file.read(this.buffer.subarray(0, end - at), at);
      }
    };
    this.last = this.last.then(() => Promise.allSettled(Array.from({ length: parallelReads }, work)));
    await this.last;
    if (this.clock.nowMs() > this.coldUntilMs) this.isCold = false;
  }

  close(): void {
    this.isClosed = true;
    this.isCold = false;
  }

  /** Joins adjacent pages. */
  private spansOf(ids: readonly number[], bytesOf: (id: number) => number): { start: number; end: number }[] {
    const spans: { start: number; end: number }[] = [];
    for (const id of ids.toSorted((a, b) => a - b)) {
      const [start, last] = [id * this.pageSize, spans.at(-1)];
      const end = start + bytesOf(id);
      if (last !== undefined && start <= last.end) last.end = Math.max(last.end, end);
      else spans.push({ start, end });
    }
    return spans;
  }
}
