import { monitorEventLoopDelay } from 'node:perf_hooks';
import { services } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import { readDelays } from '../loop-delay.ts';
import { exactCpuMs, readUsage, resetPeakBytes, watchRunningShare } from '../process-usage.ts';
import { median } from '../rows.ts';
import { watchCreation } from './requests.ts';
import type { Interface, Operation, Row } from './row.ts';
import { Scene, times } from './scene.ts';
import { drawShape } from './shape.ts';
import { clearStage, type Stage } from './stage.ts';

/** What one run of an operation costs. */
export interface Cost {
  /** The mean of the runs, because a run pays for the checkpoints and garbage collections of earlier runs. */
  readonly cpuMs: number;
  readonly peakBytes: number;
  /**
   * The longest block of an event loop in a run, as the median of the runs. The share of the time in which the thread
   * waited for a core is taken off.
   */
  readonly stallMs: number;
}

/** Runs are repeated until they have used this processor time. */
const measuredMs = 150;
/** V8 needs this processor time to compile the code of an operation. etcd gets a single run. */
const warmUpMs = 400;
const runsMax = 12;
const runTimeoutMs = 90_000;
const nanosecondsPerMs = 1e6;

export function interfacesOf({ interfaces, subject = 'member' }: Row): readonly Interface[] {
  return interfaces ?? (subject === 'member' ? ['grpc', 'json', 'proxy'] : ['grpc']);
}

export interface SceneOptions {
  readonly seed: number;
  readonly size: number;
  readonly interfaces: readonly Interface[];
  /** An earlier scene of the row has run on this member. */
  readonly isWarm: boolean;
}

/** Measures one size of a row through each interface. */
export async function measureScene(stage: Stage, row: Row, options: SceneOptions): Promise<Map<Interface, Cost>> {
  const { seed, size, interfaces, isWarm } = options;
  const scene = new Scene(stage, { seed, size, shape: { ...drawShape(seed, row.name), ...row.shape } });
  const costs = new Map<Interface, Cost>();
  try {
    await addBystanders(scene);
    const operation = await row.setUp(scene);
    for (const via of interfaces) {
      const runFor = (cpuMs: number) => repeatRuns(() => measureRun(stage, row, operation, via), cpuMs);
      // A tool starts anew with each run.
      if (!isWarm) await runFor(stage.target === 'etcd' || row.subject === 'tool' ? 0 : warmUpMs);
      const runs = await runFor(measuredMs);
      costs.set(via, {
        cpuMs: totalMs(runs) / runs.length,
        peakBytes: Math.max(...runs.map(({ peakBytes }) => peakBytes)),
        stallMs: median(runs.map(({ stallMs }) => stallMs)) ?? 0,
      });
    }
  } finally {
    await scene.cleanup.close();
  }
  await clearStage(stage);
  return costs;
}

async function addBystanders(scene: Scene): Promise<void> {
  const { idleWatchers, idleLeases } = scene.shape;
  await scene.grantLeases(idleLeases);
  if (idleWatchers === 0) return;
  const creations = times(idleWatchers, (i) => watchCreation({ key: utf8ToBytes(`idle/${i}`) }));
  await scene.cleanup.add(scene.direct.open(services.Watch.methods.Watch, creations)).count(idleWatchers);
}

const totalMs = (runs: readonly Cost[]): number => runs.reduce((sum, { cpuMs }) => sum + cpuMs, 0);

async function repeatRuns(run: () => Promise<Cost>, cpuMs: number): Promise<Cost[]> {
  const runs = [await run()];
  while (totalMs(runs) < cpuMs && runs.length < runsMax) runs.push(await run());
  return runs;
}

async function measureRun(stage: Stage, row: Row, operation: Operation, via: Interface): Promise<Cost> {
  const { server, tools, target } = stage;
  const { subject = 'member' } = row;
  const wire = stage.wires[via];
  const pids = subject === 'tool' ? [] : via === 'proxy' ? [server.pid, stage.proxyPid] : [server.pid];
  const cpuMs = (): number =>
    pids.reduce((sum, pid) => sum + exactCpuMs(pid), tools.cpuMs + (subject === 'client' ? ownCpuMs() : 0));
  const memberStallMs = async () => (target === 'etcd' || subject === 'tool' ? 0 : (await readDelays(server)).max);
  await withTimeout(operation.prepare?.(wire));
  await memberStallMs();
  for (const pid of pids) resetPeakBytes(pid);
  tools.takePeakBytes();
  const ownDelays = monitorEventLoopDelay({ resolution: 10 });
  if (subject === 'client') ownDelays.enable();
  const [memberShare, ownShare] = [watchRunningShare(server.pid), watchRunningShare(process.pid)];
  const beforeMs = cpuMs();
  await withTimeout(operation.run(wire));
  const afterMs = cpuMs();
  ownDelays.disable();
  return {
    cpuMs: afterMs - beforeMs,
    peakBytes: pids.reduce((sum, pid) => sum + readUsage(pid).peakBytes, tools.takePeakBytes()),
    stallMs: Math.max(ownShare() * (ownDelays.max / nanosecondsPerMs - 10), memberShare() * (await memberStallMs())),
  };
}

function ownCpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

async function withTimeout(work: Promise<unknown> | undefined): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise((_, reject) => {
    timer = setTimeout(() => reject(new Error(`no result after ${runTimeoutMs / 1000} s`)), runTimeoutMs);
  });
  await Promise.race([work, timeout]).finally(() => clearTimeout(timer));
}
