import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { cpus, tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';
import { startSeaweed } from '@quorate/backup/testing';
import { CleanupStack } from '@quorate/base';
import { BackupJob, encryptionFlag, quorateCommand } from './backup-job.ts';
import { type AcknowledgedPut, putAtRate, readStatus } from './backup-load.ts';
import { type BackupTarget, directoryTarget, listRevisionFiles, openFiles, seaweedTarget } from './backup-target.ts';
import { fill } from './loads.ts';
import { percentile } from './paced-calls.ts';
import { type Server, type ServerKind, startServer } from './servers.ts';

export interface BackupOptions {
  /** The size of the database for the part `memory`. */
  readonly megabytes: number;
  /** The number of changes for the part `restore`. */
  readonly changes: number;
  /** The duration of each measurement in the parts `delay` and `cost`. */
  readonly seconds: number;
  /** By default all parts run. */
  readonly parts: readonly string[] | undefined;
}

type StoreKind = 'directory' | 'encrypted directory' | 'S3';

const goals = { delayMs: 1_000, mebibytes: 200, changesPerSecond: 100_000 };
const putsPerSecond = 5_000;
const putsPerSecondDuringSnapshot = 500;
const listIntervalMs = 20;
const warmUpMs = 2_000;
const saveTimeoutMs = 1_200_000;
const seaweedProgram = process.env.SEAWEEDFS;
const storeKinds: StoreKind[] = ['directory', 'encrypted directory', ...(seaweedProgram ? ['S3' as const] : [])];

async function withCleanup<Result>(work: (cleanup: CleanupStack) => Promise<Result>): Promise<Result> {
  const cleanup = new CleanupStack();
  return work(cleanup).finally(() => cleanup.close());
}

async function addServer(cleanup: CleanupStack, kind: ServerKind): Promise<Server> {
  return cleanup.add(await startServer(kind, { isSecure: false }), (server) => server.stop());
}

/** Starts a job with the default settings and an empty target. */
async function addJob(cleanup: CleanupStack, server: Server, store: StoreKind) {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-bench-backup-'));
  cleanup.add(folder, () => rmSync(folder, { recursive: true }));
  let target: BackupTarget = directoryTarget(join(folder, 'target'));
  if (store === 'S3') {
    const seaweed = cleanup.add(await startSeaweed(seaweedProgram as string), (one) => one.stop());
    target = seaweedTarget(seaweed, 'bench');
  }
  const flags = store === 'encrypted directory' ? [encryptionFlag(join(folder, 'key'))] : [];
  const job = await BackupJob.start(target, { endpoint: server.url, logFile: join(folder, 'log'), flags });
  return { job: cleanup.add(job, () => job.kill()), target, folder };
}

/** Returns the rate of acknowledgements, which is below the requested one on a machine that is too slow. */
function rateOf(puts: readonly AcknowledgedPut[]): number {
  const durationMs = (puts.at(-1)?.acknowledgedMs ?? 0) - (puts[0]?.dueMs ?? 0);
  return Math.round((1000 * puts.length) / durationMs);
}

function report(name: string, figures: string, meetsGoal = true): void {
  console.log(`  ${name.padEnd(22)} ${figures}${meetsGoal ? '' : '  MISSES THE GOAL'}`);
  if (!meetsGoal) process.exitCode = 1;
}

async function measureDelay(cleanup: CleanupStack, store: StoreKind, seconds: number): Promise<void> {
  const server = await addServer(cleanup, 'quorate');
  const { job, target } = await addJob(cleanup, server, store);
  const { timeline } = await job.whenSaved(1);
  const files = cleanup.add(await openFiles(target));
  /** The time at which the listing first showed a segment with the revision. */
  const storedMs = new Map<number, number>();
  const seen = new Set<string>();
  const observeUntil = async (isDone: () => boolean): Promise<void> => {
    for (const endMs = performance.now() + saveTimeoutMs; !isDone(); await setTimeout(listIntervalMs)) {
      const segments = await listRevisionFiles(files, timeline, 'changes');
      const nowMs = performance.now();
      assert.ok(nowMs < endMs, 'a change does not reach the store');
      for (const { name, low, high } of segments.filter(({ name }) => !seen.has(name))) {
        seen.add(name);
        for (let revision = low + 1; revision <= high; revision++)
          if (!storedMs.has(revision)) storedMs.set(revision, nowMs);
      }
    }
  };
  await putAtRate(server, putsPerSecond, () => setTimeout(warmUpMs));
  const load = putAtRate(server, putsPerSecond, () => setTimeout(1000 * seconds));
  let puts: AcknowledgedPut[] = [];
  await Promise.all([
    load.then((result) => {
      puts = result;
    }),
    observeUntil(() => puts.length > 0 && puts.every(({ revision }) => storedMs.has(revision))),
  ]);
  const delays = puts.map(({ revision, acknowledgedMs }) => (storedMs.get(revision) as number) - acknowledgedMs);
  const [p50, p99] = [percentile(delays, 0.5), percentile(delays, 0.99)];
  const meetsGoal = p99 <= goals.delayMs && rateOf(puts) >= 0.95 * putsPerSecond;
  report(store, `p50 ${p50.toFixed(0)} ms, p99 ${p99.toFixed(0)} ms at ${rateOf(puts)} puts/s`, meetsGoal);
}

async function measureMemory(cleanup: CleanupStack, megabytes: number): Promise<void> {
  const server = await addServer(cleanup, 'quorate');
  // The value is longer than the window of gzip, so its repetitions do not compress.
  const value = randomBytes(50_000);
  await fill(server.port, { keys: Math.ceil((megabytes * 1e6) / value.length), prefix: 'data/', value });
  for (const store of storeKinds) {
    await withCleanup(async (inner) => {
      const { revision, databaseBytes } = await readStatus(server);
      const { job } = await addJob(inner, server, store);
      const startMs = performance.now();
      await putAtRate(server, putsPerSecondDuringSnapshot, () => job.whenSaved(revision, saveTimeoutMs));
      const seconds = (performance.now() - startMs) / 1000;
      await job.whenSaved((await readStatus(server)).revision);
      const { peakBytes, cpuMs } = job.usage();
      const mebibytes = peakBytes / 2 ** 20;
      const cpu = `job CPU ${(cpuMs / 1000).toFixed(1)} s`;
      const snapshot = `${(databaseBytes / 1e6).toFixed(0)} MB in ${seconds.toFixed(1)} s`;
      report(store, `${mebibytes.toFixed(0)} MiB for ${snapshot}; ${cpu}`, mebibytes < goals.mebibytes);
    });
  }
}

async function measureRestore(cleanup: CleanupStack, count: number): Promise<void> {
  const server = await addServer(cleanup, 'quorate');
  const { job, target, folder } = await addJob(cleanup, server, 'directory');
  await job.whenSaved(1);
  await fill(server.port, { keys: count, prefix: 'data/', value: randomBytes(100) });
  await job.whenSaved((await readStatus(server)).revision, saveTimeoutMs);
  await job.stop();
  const args = ['backup', 'restore', `--from=${target.location}`, `--data-dir=${join(folder, 'data')}`, '-w', 'json'];
  const startMs = performance.now();
  const { stdout } = await promisify(execFile)(quorateCommand, args);
  const seconds = (performance.now() - startMs) / 1000;
  assert.equal(JSON.parse(stdout).changes, count, 'the restore applies every change to the first snapshot');
  const figures = `${(count / seconds).toFixed(0)} changes/s: ${count} puts of 100 bytes in ${seconds.toFixed(1)} s`;
  report('directory', figures, count / seconds >= goals.changesPerSecond);
}

/** Each measurement has a new server, because a put costs more in a larger database. */
async function measureCost(cleanup: CleanupStack, kind: ServerKind, hasJob: boolean, seconds: number): Promise<void> {
  const server = await addServer(cleanup, kind);
  const job = hasJob ? (await addJob(cleanup, server, 'directory')).job : undefined;
  await job?.whenSaved(1);
  const measure = async <Result>(work: () => Promise<Result>) => {
    const [serverMs, jobMs] = [server.usage().cpuMs, job?.usage().cpuMs ?? 0];
    const result = await work();
    return { result, serverMs: server.usage().cpuMs - serverMs, jobMs: (job?.usage().cpuMs ?? 0) - jobMs };
  };
  const idle = await measure(() => setTimeout(1000 * seconds));
  await putAtRate(server, putsPerSecond, () => setTimeout(warmUpMs));
  const busy = await measure(() => putAtRate(server, putsPerSecond, () => setTimeout(1000 * seconds)));
  const latencies = busy.result.map(({ dueMs, acknowledgedMs }) => acknowledgedMs - dueMs);
  const formatCpu = (side: 'serverMs' | 'jobMs') =>
    `${((1000 * busy[side]) / latencies.length).toFixed(0)} µs per put, idle ${(idle[side] / seconds / 10).toFixed(1)} %`;
  const puts = `p99 ${percentile(latencies, 0.99).toFixed(1)} ms at ${rateOf(busy.result)} puts/s`;
  const figures = `${puts}; server CPU ${formatCpu('serverMs')}${hasJob ? `; job CPU ${formatCpu('jobMs')}` : ''}`;
  report(`${kind} ${hasJob ? 'with' : 'without'} job`, figures);
}

/**
 * Measures `quorate backup` from outside, with S3 if SEAWEEDFS names that program. The exit code is 1 if a figure
 * misses its goal.
 */
export async function measureBackup(kinds: readonly ServerKind[], options: BackupOptions): Promise<void> {
  const { megabytes, changes, seconds } = options;
  if (![megabytes, changes, seconds].every((value) => value > 0)) throw new Error('a size must be a number above 0');
  const parts: Record<string, () => Promise<void>> = {
    delay: async () => {
      const goal = `p99 ${goals.delayMs} ms at ${putsPerSecond} puts/s`;
      console.log(`delay from a put's response until the store lists its segment (goal: ${goal})`);
      for (const store of storeKinds) await withCleanup((cleanup) => measureDelay(cleanup, store, seconds));
    },
    memory: async () => {
      const load = `${putsPerSecondDuringSnapshot} puts/s`;
      console.log(`memory of the job at its peak, during a snapshot and ${load} (goal: under ${goals.mebibytes} MiB)`);
      await withCleanup((cleanup) => measureMemory(cleanup, megabytes));
    },
    restore: async () => {
      console.log(`restore, the whole command (goal: ${goals.changesPerSecond} changes/s)`);
      await withCleanup((cleanup) => measureRestore(cleanup, changes));
    },
    cost: async () => {
      console.log('cost for the cluster, between its snapshots and hashes');
      for (const kind of kinds)
        for (const hasJob of [false, true]) await withCleanup((cleanup) => measureCost(cleanup, kind, hasJob, seconds));
    },
  };
  const chosen = (options.parts ?? Object.keys(parts)).map((name) => parts[name]);
  if (chosen.includes(undefined)) throw new Error(`unknown case; cases are: ${Object.keys(parts).join(', ')}`);
  console.log(`node ${process.version} · ${cpus().length} cores`);
  for (const part of chosen) await part?.();
}
