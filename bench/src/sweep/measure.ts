import { monitorEventLoopDelay } from 'node:perf_hooks';
import { services } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import { readDelays } from '../loop-delay.ts';
import { exactCpuMs, readUsage, resetPeakBytes, watchRunningShare } from '../process-usage.ts';
import { times } from './repeat.ts';
import { watchCreation } from './requests.ts';
import type { Operation, Row } from './row.ts';
import { Scene } from './scene.ts';
import { drawShape } from './shape.ts';
import { clearStage, type Stage } from './stage.ts';
import type { Interface } from './wire.ts';

/** What one run of an operation costs. */
export interface Cost {
  /** The mean of the runs, because a run pays for the checkpoints and garbage collections of earlier runs. */
  readonly cpuMs: number;
  readonly peakBytes: number;
  /** The longest block of an event loop, without the share of the time in which the thread waited for a core. */
  readonly stallMs: number;
}

/** Runs are repeated until they have used this processor time. */
const measuredMs = 100;
/** V8 needs this processor time to compile the code of an operation. etcd gets a single run. */
const warmUpMs = 300;
const runsMax = 12;
/** A second run tells whether a longer stall belongs to the operation, or to a noisy machine. */
const doubtfulStallMs = 30;
const runTimeoutMs = 60_000;
const delayResolutionMs = 10;
const nanosecondsPerMs = 1e6;

export function interfacesOf({ interfaces, subject = 'member' }: Row): readonly Interface[] {
  return interfaces ?? (subject === 'member' ? ['grpc', 'json', 'proxy'] : ['grpc']);
}

export interface SceneOptions {
  readonly seed: number;
  readonly size: number;
  readonly interfaces: readonly Interface[];
  /** The scene with the large size comes first. It warms the member up, and only it has a figure for the stall. */
  readonly isLarge: boolean;
  /** Multiplies the number of runs. */
  readonly rounds: number;
}

/** Sets a row up, passes its operation to `use`, and clears the member afterwards. */
export async function inScene<T>(
  stage: Stage,
  row: Row,
  { seed, size }: { seed: number; size: number },
  use: (operation: Operation) => Promise<T>,
): Promise<T> {
  const scene = new Scene(stage, { seed, size, shape: { ...drawShape(seed, row.name), ...row.shape } });
  const result = await addBystanders(scene)
    .then(() => row.setUp(scene))
    .then(use)
    .finally(() => scene.cleanup.close());
  await clearStage(stage);
  return result;
}

/** Measures one size of a row through each interface. */
export function measureScene(stage: Stage, row: Row, options: SceneOptions): Promise<Map<Interface, Cost>> {
  const { interfaces, rounds } = options;
  return inScene(stage, row, options, async (operation) => {
    const costs = new Map<Interface, Cost>();
    for (const via of interfaces) {
      const measure = () => measureRun(stage, row, operation, via);
      const stallMs = await warmUp(stage, row, operation, via, options);
      const runs = await repeatRuns(measure, measuredMs, rounds);
      const peakBytes = Math.max(...runs.map((run) => run.peakBytes));
      costs.set(via, { cpuMs: totalMs(runs) / runs.length, peakBytes, stallMs });
    }
    return costs;
  });
}

/** Runs an operation before it is timed. @returns the stall, or 0 if the scene has no figure for it */
async function warmUp(
  stage: Stage,
  row: Row,
  operation: Operation,
  via: Interface,
  options: SceneOptions,
): Promise<number> {
  const { isLarge, rounds } = options;
  const measure = () => measureRun(stage, row, operation, via);
  const stall = () => measureStall(stage, row, operation, via);
  const compilesCode = isLarge && stage.target !== 'etcd';
  // A tool starts anew with each run, but Quorate's tools save their compiled code in the first run.
  if (row.subject === 'tool' && !compilesCode) return 0;
  if (row.subject === 'tool' || !compilesCode) {
    await measure();
    return 0;
  }
  const first = await stall();
  const isWarm = first.cpuMs >= warmUpMs * rounds;
  if (isWarm && first.stallMs <= doubtfulStallMs) return first.stallMs;
  if (!isWarm) await repeatRuns(measure, warmUpMs, rounds);
  const { stallMs } = await stall();
  return stallMs > doubtfulStallMs ? Math.min(stallMs, (await stall()).stallMs) : stallMs;
}

async function addBystanders(scene: Scene): Promise<void> {
  const { idleWatchers, idleLeases } = scene.shape;
  await scene.grantLeases(idleLeases);
  if (idleWatchers === 0) return;
  const creations = times(idleWatchers, (i) => watchCreation({ key: utf8ToBytes(`idle/${i}`) }));
  await scene.cleanup.add(scene.direct.open(services.Watch.methods.Watch, creations)).count(idleWatchers);
}

type Run = Omit<Cost, 'stallMs'>;

const totalMs = (runs: readonly Run[]): number => runs.reduce((sum, { cpuMs }) => sum + cpuMs, 0);

async function repeatRuns(run: () => Promise<Run>, cpuMs: number, rounds: number): Promise<Run[]> {
  const runs = [await run()];
  while (totalMs(runs) < rounds * cpuMs && runs.length < rounds * runsMax) runs.push(await run());
  return runs;
}

async function measureRun(stage: Stage, { subject }: Row, operation: Operation, via: Interface): Promise<Run> {
  const { server, tools } = stage;
  const wire = stage.wires[via];
  const pids = subject === 'tool' ? [] : via === 'proxy' ? [server.pid, stage.proxyPid] : [server.pid];
  const cpuMs = (): number =>
    pids.reduce((sum, pid) => sum + exactCpuMs(pid), tools.cpuMs + (subject === 'client' ? ownCpuMs() : 0));
  await withTimeout(via, operation.prepare?.(wire));
  for (const pid of pids) resetPeakBytes(pid);
  tools.takePeakBytes();
  const beforeMs = cpuMs();
  await withTimeout(via, operation.run(wire));
  return {
    cpuMs: cpuMs() - beforeMs,
    peakBytes: pids.reduce((sum, pid) => sum + readUsage(pid).peakBytes, tools.takePeakBytes()),
  };
}

/** The stall has a run of its own, because reading the member's metrics costs more than some operations. */
async function measureStall({ server, wires }: Stage, { subject }: Row, operation: Operation, via: Interface) {
  await withTimeout(via, operation.prepare?.(wires[via]));
  await readDelays(server);
  const ownDelays = monitorEventLoopDelay({ resolution: delayResolutionMs });
  if (subject === 'client') ownDelays.enable();
  const [memberShare, ownShare] = [watchRunningShare(server.pid), watchRunningShare(process.pid)];
  const beforeMs = exactCpuMs(server.pid);
  await withTimeout(via, operation.run(wires[via]));
  const cpuMs = exactCpuMs(server.pid) - beforeMs;
  ownDelays.disable();
  const ownMs = ownShare() * (ownDelays.max / nanosecondsPerMs - delayResolutionMs);
  return { cpuMs, stallMs: Math.max(ownMs, memberShare() * (await readDelays(server)).max) };
}

function ownCpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

async function withTimeout(via: Interface, work: Promise<unknown> | undefined): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise((_, reject) => {
    timer = setTimeout(() => reject(new Error(`no result by ${via} after ${runTimeoutMs / 1000} s`)), runTimeoutMs);
  });
  await Promise.race([work, timeout]).finally(() => clearTimeout(timer));
}
