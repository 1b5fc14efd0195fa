import { type Profiler, Session } from 'node:inspector';

/**
 * Tracks which source characters have run, with V8's precise coverage. It compares characters and not V8's blocks,
 * because V8 merges neighbouring blocks with equal counts. Reading the counters costs most of a millisecond, whatever
 * has run.
 */
export class Coverage {
  private readonly session = new Session();
  private readonly paths: readonly string[];
  /** Maps the file and position of a function to its characters that have run. */
  private readonly covered = new Map<string, Uint8Array>();

  constructor(paths: readonly string[]) {
    this.paths = paths;
    this.session.connect();
    this.session.post('Profiler.enable');
    this.session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });
    this.readCounters();
  }

  close(): void {
    this.session.post('Profiler.stopPreciseCoverage');
    this.session.disconnect();
  }

  /** Discards the coverage since the last read. */
  discard(): void {
    this.readCounters();
  }

  /**
   * Returns whether code has run since the last read that had never run before. With `keep` it counts as known from now
   * on.
   */
  isNew(keep: boolean): boolean {
    let found = false;
    for (const { url, functions } of this.readCounters()) {
      if (!this.paths.some((part) => url.includes(part))) continue;
      for (const { ranges } of functions) found = this.addFunction(url, ranges, keep) || found;
    }
    return found;
  }

  private addFunction(url: string, ranges: readonly Profiler.CoverageRange[], keep: boolean): boolean {
    const whole = ranges[0] as Profiler.CoverageRange;
    if (whole.count === 0) return false;
    const ran = new Uint8Array(whole.endOffset - whole.startOffset);
    // Nested ranges follow their parents.
    for (const { startOffset, endOffset, count } of ranges) {
      ran.fill(count > 0 ? 1 : 0, startOffset - whole.startOffset, endOffset - whole.startOffset);
    }
    const key = `${url}:${whole.startOffset}`;
    const before = this.covered.get(key);
    let found = false;
    for (let i = 0; i < ran.length; i++) if (ran[i] === 1 && before?.[i] !== 1) found = true;
    if (found && keep) this.covered.set(key, before === undefined ? ran : ran.map((bit, i) => bit | (before[i] ?? 0)));
    return found;
  }

  private readCounters(): readonly Profiler.ScriptCoverage[] {
    let result: readonly Profiler.ScriptCoverage[] = [];
    // In the same process the callback runs before `post` returns.
    this.session.post('Profiler.takePreciseCoverage', (error, coverage) => {
      if (error !== null) throw error;
      result = coverage.result;
    });
    return result;
  }
}
