import { BackupJob, jobTiming } from '@quorate/backup/core';
import { type Clock, CodedError, delay, type Logger, noMetrics, type Random } from '@quorate/base';
import { between, type ClockSkew, chance, Scheduler, SimulatedClock, sourceOf } from '@quorate/simulated-io';
import type { SimulationDeps } from '../cluster/simulated-cluster.ts';
import type { Violation } from '../history/history.ts';
import { Endpoint, modelClient } from './model-client.ts';
import { ModelCluster } from './model-cluster.ts';
import { modelStore } from './model-store.ts';

export const retentionMs = 240_000;
export const snapshotIntervalMs = 80_000;
const timing = { ...jobTiming, probeMs: 1_000, mergeMs: 40_000, retryMs: 500 };

/** A process of `quorate backup run`. */
export interface JobProcess {
  readonly job: BackupJob;
  readonly clock: Clock;
  readonly kill: () => void;
}

/** A machine that runs a job for the cluster at an endpoint. */
export interface Machine {
  readonly name: string;
  readonly endpoint: Endpoint;
  readonly skew: ClockSkew;
  /** The errors of its wall clock, each from a simulated time on. */
  readonly offsets: { readonly atMs: number; readonly offsetMs: number }[];
  running: JobProcess | undefined;
}

/** What the logs of the jobs have told of a timeline. */
export interface SeenTimeline {
  readonly firstRevision: number;
  readonly clusters: Set<ModelCluster>;
}

/** Clusters, machines with jobs, and the target that they share. */
export class BackupWorld {
  readonly deps: SimulationDeps;
  readonly scheduler: Scheduler;
  readonly random: Random;
  /** The clock of the operator, which is right. */
  readonly clock: Clock;
  readonly files = new Map<string, Uint8Array>();
  readonly clusters: ModelCluster[] = [];
  readonly machines: Machine[] = [];
  readonly timelines = new Map<string, SeenTimeline>();
  /** The timelines of which files have vanished. */
  readonly harmed = new Set<string>();
  readonly violations: Violation[] = [];
  readonly checks: Record<string, number> = {};
  /** The clusters run etcd, and have no instance ids. */
  readonly isEtcd: boolean;
  isTargetAway = false;
  private readonly seed: number;
  private processes = 0;

  constructor(seed: number, deps: SimulationDeps) {
    this.seed = seed;
    this.deps = deps;
    this.scheduler = new Scheduler(deps.runSteps);
    this.random = sourceOf(seed, 'backup');
    this.isEtcd = chance(this.random, 0.5);
    this.clock = this.clockOf({ rate: 1, wallOffsetMs: 0 }, () => true);
  }

  trace(source: string, text: string): void {
    this.deps.onTrace?.(`${(this.scheduler.nowMs / 1000).toFixed(3)} ${source} ${text}\n`);
  }

  check(checker: string, holds: boolean, text: () => string): void {
    this.checks[checker] = (this.checks[checker] ?? 0) + 1;
    if (!holds) this.violations.push({ checker, text: `at ${Math.round(this.scheduler.nowMs / 1000)} s: ${text()}` });
  }

  /** Returns the ids of a new history. Most have the same cluster id, as clusters with the same flags do. */
  nextIds(): ModelCluster['ids'] {
    const name = `c${this.clusters.length + 1}`;
    return { name, clusterId: chance(this.random, 0.85) ? 0xaan : 0xbbn, instance: this.isEtcd ? '' : name };
  }

  add(cluster = new ModelCluster(this.nextIds())): ModelCluster {
    this.clusters.push(cluster);
    return cluster;
  }

  addMachine(endpoint = new Endpoint()): Machine {
    const [name, skew] = [`job${this.machines.length + 1}`, { rate: 1, wallOffsetMs: 0 }];
    const machine = { name, endpoint, skew, offsets: [{ atMs: 0, offsetMs: 0 }], running: undefined };
    this.machines.push(machine);
    return machine;
  }

  setClock(machine: Machine, offsetMs: number): void {
    this.trace('operator', `the clock of ${machine.name} is off by ${offsetMs / 1000} s`);
    machine.skew.wallOffsetMs = offsetMs;
    machine.offsets.push({ atMs: this.scheduler.nowMs, offsetMs });
  }

  startJob(machine: Machine): void {
    const { sha256 } = this.deps;
    let isAlive = true;
    const clock = this.clockOf(machine.skew, () => isAlive);
    const random = sourceOf(this.seed, `process ${++this.processes}`);
    const store = modelStore(this.files, async () => {
      await delay(clock, between(random, 5, 60));
      if (this.isTargetAway) throw new CodedError('backup/store', 'the target is away');
    });
    const encoding = { sha256, keys: '', compress: async (block: Uint8Array) => block.slice(), encrypt: unchanged };
    const client = modelClient({ endpoint: machine.endpoint, clock, sha256 });
    const job = new BackupJob(
      { client, store, encoding, clock, random, logger: this.loggerOf(machine), metrics: noMetrics },
      {
        retentionMs,
        snapshotIntervalMs,
        intervalMs: 3_000,
        hashIntervalMs: 30_000,
        timing,
        waitsAtStart: true,
        allowsPlainText: false,
      },
    );
    job.finished.catch((error: Error) => this.check('the job runs', false, () => String(error.stack)));
    const kill = () => {
      isAlive = false;
      machine.running = undefined;
    };
    machine.running = { job, clock, kill };
  }

  private clockOf(skew: ClockSkew, isAlive: () => boolean): Clock {
    const { scheduler } = this;
    return new SimulatedClock({ scheduler, at: (atMs, run) => scheduler.at(atMs, () => isAlive() && run()) }, skew);
  }

  private loggerOf({ name, endpoint }: Machine): Logger {
    const log: Logger['info'] = (message, fields) => {
      this.trace(name, `${message} ${JSON.stringify(fields ?? {})}`);
      if (!message.endsWith('ing a timeline') || message.startsWith('cannot')) return;
      const id = String(fields?.timeline);
      const seen = this.timelines.get(id) ?? { firstRevision: Number(fields?.revision), clusters: new Set() };
      if (endpoint.cluster !== undefined) seen.clusters.add(endpoint.cluster);
      this.timelines.set(id, seen);
    };
    return { debug: log, info: log, warn: log, error: log };
  }
}

export async function* unchanged(chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  yield* chunks;
}
