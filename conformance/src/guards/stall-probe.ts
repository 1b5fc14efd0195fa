import { fdatasyncSync, openSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { isMainThread, Worker, workerData } from 'node:worker_threads';
import { removeScratchDir, scratchDir } from '@quorate/harness';

const PAUSE_MS = 20;

/** Measures in a thread how long the machine itself makes a small synced write wait. No server can be faster. */
export class StallProbe {
  private readonly folder = scratchDir('stalls');
  private readonly longestMs = new Int32Array(new SharedArrayBuffer(4));
  private readonly worker = new Worker(new URL(import.meta.url), {
    workerData: { probePath: join(this.folder, 'probe'), longestMs: this.longestMs },
  });

  /** Returns the longest stall since the previous call. */
  takeLongestMs(): number {
    return Atomics.exchange(this.longestMs, 0, 0);
  }

  async stop(): Promise<void> {
    await this.worker.terminate();
    removeScratchDir(this.folder);
  }
}

function probe(path: string, longestMs: Int32Array): never {
  const [file, neverChanged] = [openSync(path, 'w'), new Int32Array(new SharedArrayBuffer(4))];
  for (;;) {
    const beganMs = performance.now();
    Atomics.wait(neverChanged, 0, 0, PAUSE_MS);
    writeSync(file, 'x', 0);
    fdatasyncSync(file);
    Atomics.store(longestMs, 0, Math.max(Atomics.load(longestMs, 0), performance.now() - beganMs - PAUSE_MS));
  }
}

if (!isMainThread && workerData?.probePath !== undefined) probe(workerData.probePath, workerData.longestMs);
