import { once } from 'node:events';
import { Worker } from 'node:worker_threads';

const stateWords = 4;

/**
 * Ends the process when one input runs too long, because nothing on the main thread can stop an endless loop there. The
 * worker writes the input to the regressions and prints its path.
 */
export class Watchdog {
  private readonly state: Int32Array;
  private readonly inputBuffer: Uint8Array;
  private readonly worker: Worker;

  constructor(target: string, inputBytesMax: number, hangMs: number) {
    const shared = new SharedArrayBuffer(stateWords * 4 + inputBytesMax);
    this.state = new Int32Array(shared, 0, stateWords);
    this.inputBuffer = new Uint8Array(shared, stateWords * 4);
    this.worker = new Worker(new URL('./watchdog-worker.ts', import.meta.url), {
      workerData: { shared, stateWords, target, hangMs },
    });
  }

  /** Resolves when the worker is running. It cannot start while the main thread is blocked. */
  async started(): Promise<void> {
    await once(this.worker, 'message');
    // The worker does not keep the process alive.
    this.worker.unref();
  }

  begin(input: Uint8Array): void {
    const length = Math.min(input.length, this.inputBuffer.length);
    this.inputBuffer.set(input.subarray(0, length));
    this.state[1] = length;
    // The counter is odd while an input runs.
    Atomics.add(this.state, 0, 1);
  }

  end(): void {
    Atomics.add(this.state, 0, 1);
  }

  async close(): Promise<void> {
    await this.worker.terminate();
  }
}
