import { once } from 'node:events';
import { isMainThread, type MessagePort, parentPort, Worker, workerData } from 'node:worker_threads';
import { connect } from '@quorate/client';
import { sleep } from '@quorate/harness';
import { errorText } from '../support/text.ts';
import { anonymousBytes, MemorySampler } from './memory-sampler.ts';

const PAUSE_MS = 5;
const EXIT_CHECK_MS = 100;
const CALL_TIMEOUT_MS = 10_000;

interface Settings {
  readonly endpoint: string;
  readonly pid: number;
  readonly credentials: { readonly user: string; readonly password: string };
  readonly key: string;
}

export interface Measurement {
  putMs: number;
  getMs: number;
  peakBytes: number;
  error?: string;
}

/** Measures puts, gets and the member's memory. It runs in a thread, so that building a request does not delay it. */
export class OrdinaryClient {
  private readonly worker: Worker;

  constructor(settings: Settings) {
    this.worker = new Worker(new URL(import.meta.url), { workerData: settings });
  }

  /** Waits for one more put and get. Returns the largest values since the previous call. */
  async take(): Promise<Measurement> {
    this.worker.postMessage('take');
    return (await once(this.worker, 'message'))[0];
  }

  async stop(): Promise<void> {
    await this.worker.terminate();
  }
}

async function measure(port: MessagePort, { endpoint, pid, credentials, key }: Settings): Promise<never> {
  const client = connect(endpoint, { credentials, timeoutMs: CALL_TIMEOUT_MS });
  const sampler = new MemorySampler(() => pid);
  let measurement: Measurement = { putMs: 0, getMs: 0, peakBytes: 0 };
  let isRequested = false;
  // The client would wait for a member that has ended until its calls time out.
  setInterval(() => anonymousBytes(pid) === 0 && client.close(), EXIT_CHECK_MS);
  port.on('message', () => {
    isRequested = true;
  });
  async function time(field: 'putMs' | 'getMs', call: () => Promise<unknown>): Promise<void> {
    const beganMs = performance.now();
    await call().catch((error: unknown) => {
      measurement.error ??= errorText(error);
    });
    measurement[field] = Math.max(measurement[field], performance.now() - beganMs);
  }
  for (let count = 0; ; count++) {
    const isLast = isRequested;
    await time('putMs', () => client.put(key, String(count)));
    await time('getMs', async () => {
      const value = (await client.get(key))?.value;
      if (value !== String(count)) throw new Error(`a get returned ${value} after a put of ${count}`);
    });
    if (isLast || (isRequested && measurement.error !== undefined)) {
      port.postMessage({ ...measurement, peakBytes: sampler.takePeakBytes() });
      measurement = { putMs: 0, getMs: 0, peakBytes: 0 };
      isRequested = false;
    }
    if (!isRequested) await sleep(PAUSE_MS);
  }
}

if (!isMainThread && parentPort !== null) void measure(parentPort, workerData);
