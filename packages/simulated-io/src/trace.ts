/** Receives every line when it is written. */
export type TraceListener = (line: string) => void;

export interface TraceDigest {
  update(text: string): void;
  /** Returns lower-case hexadecimal digits. */
  finish(): string;
}

/** The approximate number of characters that are hashed at once. */
const chunkLength = 64 * 1024;

/** The trace of a simulation, with one line per event. Two runs are equal when the hashes of their traces are. */
export class Trace {
  private readonly digest: TraceDigest;
  private readonly nowMs: () => number;
  private readonly listener: TraceListener | undefined;
  private chunk: string[] = [];
  private length = 0;
  lines = 0;

  constructor(digest: TraceDigest, nowMs: () => number, listener?: TraceListener) {
    this.digest = digest;
    this.nowMs = nowMs;
    this.listener = listener;
  }

  /** `source` is a node, a client or `simulator`; `text` is one line. */
  add(source: string, text: string): void {
    const line = `${this.nowMs().toFixed(3)} ${source} ${text}\n`;
    this.lines++;
    this.chunk.push(line);
    this.length += line.length;
    this.listener?.(line);
    if (this.length > chunkLength) this.flush();
  }

  private flush(): void {
    this.digest.update(this.chunk.join(''));
    this.chunk = [];
    this.length = 0;
  }

  finish(): string {
    this.flush();
    return this.digest.finish();
  }
}
