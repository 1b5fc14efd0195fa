import { type Clock, hasCode, type LogFields, nextBelow, type Random, silentLogger, type Timer } from '@quorate/base';
import {
  between,
  chance,
  Network,
  pick,
  type RunSteps,
  Scheduler,
  SimulatedClock,
  SimulatedDisk,
  sourceOf,
  Trace,
  type TraceListener,
} from '@quorate/simulated-io';
import type { Codec, Machine, Replica, ReplicaOptions } from '../library/api.ts';
import { type RecoveryDeps, recoverDirectory } from '../library/recover-directory.ts';
import { ReplicaNode } from '../library/replica-node.ts';
import { type Settings, settingsOf } from '../library/settings.ts';
import { SimulatedSockets } from './simulated-sockets.ts';

export interface SimulatedReplicasDeps {
  readonly runSteps: RunSteps;
  /** Creates the machine of one process. */
  readonly machineOf: (id: string, clock: Clock) => Machine;
  readonly codec?: Codec | undefined;
  /** A node has failed by itself. It starts again. */
  readonly onFailure: (host: SimulatedHost, error: unknown) => void;
  readonly onTrace?: TraceListener | undefined;
}

/** A computer with one node, which starts again after each end of its process. */
export interface SimulatedHost {
  readonly id: string;
  readonly url: string;
  join: boolean;
  dataDir: string;
  choice?: Pick<ReplicaOptions, 'chooseLeader' | 'leaderPriority'>;
  /** The next start first creates the directory from this path. With `content`, it is a backup that is copied there. */
  recovery?: { readonly from: string; readonly content?: Uint8Array } | undefined;
  disk: SimulatedDisk | undefined;
  /** It is set while a process runs. */
  sockets: SimulatedSockets | undefined;
  /** It is set once that process has started. */
  replica: Replica | undefined;
  pausedUntilMs: number;
}

const electionMs = 200;

/** An operator repeats a recovery until it says that the directory has a node. */
async function recover(
  { from, content }: NonNullable<SimulatedHost['recovery']>,
  deps: RecoveryDeps,
  settings: Settings,
) {
  if (content !== undefined) {
    const file = await deps.disk.open(from, { write: true, create: true });
    await file.write([content], 0).finally(() => file.close());
  }
  await recoverDirectory(deps, settings, from).catch((error: unknown) => {
    if (!hasCode(error, 'replica/invalid-argument')) throw error;
  });
}

/** Runs the nodes of the library on simulated time, disks and network. */
export class SimulatedReplicas {
  readonly scheduler: Scheduler;
  readonly trace: Trace;
  readonly random: Random;
  /** They are the `peers` of each start. */
  hosts: SimulatedHost[] = [];
  readonly counts = { crashes: 0, partitions: 0, pauses: 0 };
  private readonly deps: SimulatedReplicasDeps;
  private readonly network: Network;
  private readonly listening = new Map<string, SimulatedSockets>();
  private readonly snapshotEvery: number;
  private lastId = 0;
  private faultTimer: Timer | undefined;

  constructor(deps: SimulatedReplicasDeps, seed: number, size: number) {
    const random = sourceOf(seed, 'replicas');
    const scheduler = new Scheduler(deps.runSteps);
    this.deps = deps;
    this.random = random;
    this.scheduler = scheduler;
    this.trace = new Trace({ update() {}, finish: () => '' }, () => scheduler.nowMs, deps.onTrace);
    const quality = { latencyMs: 0.2, jitterMs: pick(random, [0.2, 3]), loss: 0, duplication: 0, reorders: false };
    this.network = new Network({ scheduler, trace: this.trace, random }, quality);
    this.snapshotEvery = pick(random, [2, 5, 12]);
    for (let i = 0; i < size; i++) this.addHost(false);
  }

  addHost(join: boolean): SimulatedHost {
    const id = String(++this.lastId);
    const host = {
      id,
      url: `http://node-${id}:7000`,
      join,
      dataDir: '/data',
      disk: undefined,
      sockets: undefined,
      replica: undefined,
      pausedUntilMs: 0,
    };
    this.hosts.push(host);
    this.scheduler.after(between(this.random, 0, 50), () => this.start(host));
    return host;
  }

  removeHost(host: SimulatedHost): void {
    this.hosts = this.hosts.filter((each) => each !== host);
    this.crash(host);
  }

  /** Ends the process, by a kill or a power loss. */
  crash(host: SimulatedHost): void {
    if (host.sockets === undefined) return;
    this.counts.crashes++;
    this.trace.add(host.id, 'down');
    void host.sockets.close();
    host.sockets = undefined;
    host.replica = undefined;
    host.pausedUntilMs = 0;
    host.disk?.disk.stop();
    this.scheduler.after(pick(this.random, [5, 50, 600]), () => this.start(host));
  }

  /** Runs a call of the node at this host. Rejects if there is none, and when its process ends. */
  call<Value>(host: SimulatedHost, run: (replica: Replica) => Promise<Value>): Promise<Value> {
    const { replica } = host;
    return new Promise((resolve, reject) => {
      let timer: Timer;
      const watch = () => {
        timer = this.scheduler.after(50, () =>
          replica && replica === host.replica ? watch() : reject(new Error('the node is down')),
        );
      };
      watch();
      if (replica !== undefined)
        void run(replica)
          .then(resolve, reject)
          .then(() => timer.cancel());
    });
  }

  /** Injects one fault after the other until {@link heal}. */
  startFaults(): void {
    this.faultTimer = this.scheduler.after(between(this.random, 50, 1_200), () => {
      this.injectFault();
      this.startFaults();
    });
  }

  heal(): void {
    this.faultTimer?.cancel();
    this.faultTimer = undefined;
    this.network.heal();
    for (const { disk } of this.hosts) disk?.plannedFaults.splice(0);
  }

  private injectFault(): void {
    const { random, hosts, network, counts } = this;
    const leader = hosts.find(({ replica }) => replica?.status().role === 'leader');
    const host = (chance(random, 0.4) ? leader : undefined) ?? pick(random, hosts);
    const untilMs = this.scheduler.nowMs + between(random, 200, 1_500);
    const kind = pick(random, [
      'drop',
      'drop',
      'drop',
      'clog',
      'one-way',
      'pause',
      'slow-log',
      'crash',
      'crash-at',
      'crash-all',
    ] as const);
    this.trace.add(host.id, `fault: ${kind}`);
    if (kind === 'crash') this.crash(host);
    else if (kind === 'crash-all') for (const each of hosts) this.crash(each);
    else if (kind === 'crash-at')
      host.disk?.plannedFaults.push({ operation: 'any', skip: nextBelow(random, 100), fault: 'crash' });
    else if (kind === 'slow-log') this.slowLog(host, untilMs);
    else if (kind === 'pause') {
      counts.pauses++;
      host.pausedUntilMs = Math.max(host.pausedUntilMs, untilMs);
    } else {
      counts.partitions++;
      for (const { url } of hosts) {
        network.cut(url, host.url, kind === 'one-way' ? 'drop' : kind, untilMs);
        if (kind !== 'one-way') network.cut(host.url, url, kind, untilMs);
      }
    }
  }

  /** The node applies commands that it has not synced, and may crash in that state. */
  private slowLog(host: SimulatedHost, untilMs: number): void {
    const { disk } = host;
    if (disk === undefined) return;
    Object.assign(disk, { slowdown: 200, slowPathSuffix: '.wal' });
    const crashes = chance(this.random, 0.5);
    this.scheduler.at(untilMs, () => {
      disk.slowdown = 1;
      if (crashes && this.faultTimer !== undefined) this.crash(host);
    });
  }

  private start(host: SimulatedHost): void {
    if (!this.hosts.includes(host)) return;
    const { scheduler, random, snapshotEvery } = this;
    const { id, url, join, dataDir } = host;
    this.trace.add(id, 'start');
    host.disk?.disk.crash(random, pick(random, ['process', 'synced', 'torn'] as const));
    host.disk ??= this.newDisk(host);
    const at = (atMs: number, callback: () => void): Timer => {
      const run = () => {
        if (host.sockets !== sockets) return;
        if (host.pausedUntilMs > scheduler.nowMs) timer = scheduler.at(host.pausedUntilMs, run);
        else callback();
      };
      let timer = scheduler.at(atMs, run);
      return { cancel: () => timer.cancel() };
    };
    const sockets = new SimulatedSockets(this.network, this.listening, url, (ms, run) => at(scheduler.nowMs + ms, run));
    host.sockets = sockets;
    const clock = new SimulatedClock({ scheduler, at }, { rate: between(random, 0.98, 1.02), wallOffsetMs: 0 });
    const onFatal = (error: unknown) => {
      if (host.sockets !== sockets) return;
      this.deps.onFailure(host, error);
      this.crash(host);
    };
    const log = (message: string, fields?: LogFields) =>
      this.trace.add(id, `${message} ${Object.values(fields ?? {})}`);
    const logger = this.deps.onTrace === undefined ? silentLogger : { debug() {}, info: log, warn: log, error: log };
    const peers = Object.fromEntries(this.hosts.map((each) => [each.id, each.url]));
    const options = { id, peers, dataDir, join: join && this.hosts.length > 1, electionMs, snapshotEvery };
    const settings = settingsOf({
      ...options,
      ...host.choice,
      machine: this.deps.machineOf(id, clock),
      codec: this.deps.codec,
    });
    const sizes = { segmentBytes: 16_384, catchUpBytes: 512 };
    const deps = { clock, disk: host.disk.disk, random, logger, detailLogger: logger, sockets, onFatal, sizes };
    const open = () => ReplicaNode.open(deps, settings);
    (host.recovery === undefined ? open() : recover(host.recovery, deps, settings).then(open)).then((replica) => {
      if (host.sockets === sockets) host.replica = replica;
    }, onFatal);
  }

  private newDisk(host: SimulatedHost): SimulatedDisk {
    const { random, scheduler } = this;
    return new SimulatedDisk(
      {
        random,
        nowMs: () => scheduler.nowMs,
        isUp: () => host.sockets !== undefined,
        after: (delayMs, callback) => void host.sockets?.after(delayMs, callback),
        onCrash: () => this.crash(host),
        onFault() {},
      },
      { syncMs: pick(random, [0.2, 1, 5]), otherMs: 0.1, isWindows: chance(random, 0.2) },
    );
  }
}
