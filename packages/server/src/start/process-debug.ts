import { sleep } from '@quorate/base/node';
import { shownCommandLine } from '@quorate/gateway';
import { openFilesMax } from './process-metrics.ts';

const samplingIntervalBytes = 64 * 1024;
const pausedShareMax = 0.1;

/**
 * Returns the variables of the process for `/debug/vars`, as JSON. `memstats` has only those fields of Go that Node.js
 * can fill.
 */
export function processVariables(): Record<string, string> {
  const { rss, heapTotal, heapUsed, external, arrayBuffers } = process.memoryUsage();
  return {
    cmdline: JSON.stringify(shownCommandLine),
    file_descriptor_limit: String(openFilesMax()),
    memstats: JSON.stringify({
      Alloc: heapUsed + external,
      Sys: rss,
      HeapAlloc: heapUsed,
      HeapSys: heapTotal,
      HeapInuse: heapUsed,
      OtherSys: arrayBuffers,
    }),
  };
}

/** Loading the inspector would delay each start. */
const newSession = () => new (process.getBuiltinModule('node:inspector/promises').Session)();

/** Records a CPU profile with V8 for `seconds`. The developer tools of browsers can open it. */
export async function profileCpu(seconds: number): Promise<string> {
  const session = newSession();
  session.connect();
  try {
    await session.post('Profiler.enable');
    const startMs = performance.now();
    await session.post('Profiler.start');
    const pauseMs = performance.now() - startMs;
    await sleep(seconds * 1000);
    const { profile } = await session.post('Profiler.stop');
    // V8 blocks the event loop while it searches the heap for code. A late response keeps short profiles from repeating
    // that.
    await sleep(Math.max(0, pauseMs / pausedShareMax - seconds * 1000));
    return JSON.stringify(profile);
  } finally {
    session.disconnect();
  }
}

/** Samples memory allocations with V8 for `seconds`. */
export async function profileHeap(seconds: number): Promise<string> {
  const session = newSession();
  session.connect();
  try {
    await session.post('HeapProfiler.startSampling', { samplingInterval: samplingIntervalBytes });
    await sleep(seconds * 1000);
    const { profile } = await session.post('HeapProfiler.stopSampling');
    return JSON.stringify(profile);
  } finally {
    session.disconnect();
  }
}
