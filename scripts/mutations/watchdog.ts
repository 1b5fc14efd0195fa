// This thread of the mutant keeps running while the mutated code blocks the main thread.
import { workerData } from 'node:worker_threads';
import { killGroup } from './kill-group.ts';
import { report } from './report.ts';

const { progress, processorMsMax, parentPid }: { progress: Int32Array; processorMsMax: number; parentPid: number } =
  workerData;
const intervalMs = 50;

function processorMs() {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

let count = 0;
let sinceMs = 0;
let lastMs = 0;
/** A process that only waits also uses some time, for these checks. That time does not count. */
const idleMsMax = 1;
setInterval(() => {
  if (process.ppid !== parentPid) killGroup(process.pid);
  const nowMs = processorMs();
  if (nowMs - lastMs < idleMsMax) sinceMs += nowMs - lastMs;
  lastMs = nowMs;
  const latest = Atomics.load(progress, 0);
  // The count is 0 while the modules load.
  if (latest === 0 || latest !== count) [count, sinceMs] = [latest, nowMs];
  // A busy or suspended machine gives the process no processor time, so only an endless loop reaches this limit.
  if (nowMs - sinceMs < processorMsMax) return;
  report({ kind: 'detected', checker: 'endless loop', text: `no progress in ${processorMsMax} ms of processor time` });
  killGroup(process.pid);
}, intervalMs);
