import type { Random, Timer } from '@quorate/base';
import { type Scheduler, SimulatedClock, SimulatedDisk, sourceOf } from '@quorate/simulated-io';
import type { Settings } from '../model/actions.ts';
import type { NodeView } from '../model/views.ts';
import { NodeProcess, openFiles, type ProcessDeps } from './node-process.ts';
import { emptyDisk, emptyWal } from './observed-wal.ts';

/** Slower than a real disk, so that one can act between a write and its sync. */
const diskSpeed = { syncMs: 12, otherMs: 3, isSteady: true };

export interface SimulatedNodeDeps extends Omit<ProcessDeps, 'clock' | 'disk' | 'random'> {
  readonly scheduler: Scheduler;
}

/** A machine with a disk, which runs one process after the other. */
export class SimulatedNode {
  readonly id: number;
  process: NodeProcess | undefined;
  startedMs = 0;
  isDiskStalled = false;
  private readonly deps: SimulatedNodeDeps;
  private readonly random: Random;
  private readonly disk: SimulatedDisk;
  /** The callbacks of a process run only until this number changes. */
  private crashes = 0;
  private stalled: (() => void)[] = [];
  private diskAtCrash = emptyDisk;
  private walAtCrash = emptyWal;

  constructor(deps: SimulatedNodeDeps, seed: number) {
    const { id, scheduler } = deps;
    this.id = id;
    this.deps = deps;
    this.random = sourceOf(seed, `node ${id}`);
    this.disk = new SimulatedDisk(
      {
        random: this.random,
        nowMs: () => scheduler.nowMs,
        isUp: () => this.process !== undefined,
        after: (delayMs, finish) =>
          this.after(delayMs, () => (this.isDiskStalled ? this.stalled.push(finish) : finish())),
        onCrash: () => {},
        onFault: () => {},
      },
      diskSpeed,
    );
  }

  /** Runs a callback unless the process has ended by then. */
  after(delayMs: number, callback: () => void): Timer {
    return this.at(this.deps.scheduler.nowMs + delayMs, callback);
  }

  private at(atMs: number, callback: () => void, crashes = this.crashes): Timer {
    return this.deps.scheduler.at(atMs, () => {
      if (crashes === this.crashes) callback();
    });
  }

  /** The disk takes no time during a start, so the process runs before the next event. */
  async start(settings: Settings): Promise<void> {
    const { scheduler, send, onStep, onRemoved, onFatal } = this.deps;
    const { crashes } = this;
    // After a crash in the middle of an event, the code of the process runs to the end of that event. It must have no
    // effect.
    const whileUp =
      <Value>(effect: (value: Value) => void) =>
      (value: Value) => {
        if (crashes === this.crashes) effect(value);
      };
    this.disk.disk.crash(this.random, 'synced');
    const clock = new SimulatedClock(
      { scheduler, at: (atMs, callback) => this.at(atMs, callback, crashes) },
      { rate: 1, wallOffsetMs: crashes },
    );
    const effects = {
      send: whileUp(send),
      onStep: whileUp(onStep),
      onRemoved: whileUp(onRemoved),
      onFatal: whileUp(onFatal),
    };
    const deps = { ...this.deps, ...effects, clock, disk: this.disk.disk, random: this.random };
    const started = new NodeProcess(deps, await openFiles(deps), settings, this.walAtCrash);
    this.process = started;
    this.startedMs = scheduler.nowMs;
    started.start(Array.from({ length: settings.nodes }, (_, i) => i + 1));
  }

  /** Ends the process as a power failure does. The next start finds only what is synced. */
  crash(): void {
    this.diskAtCrash = this.process?.wal.synced ?? this.diskAtCrash;
    this.walAtCrash = this.process?.wal.syncedView ?? this.walAtCrash;
    this.process = undefined;
    this.crashes++;
    this.stalled = [];
    this.disk.disk.stop();
  }

  stallDisk(isStalled: boolean): void {
    this.isDiskStalled = isStalled;
    for (const finish of this.stalled.splice(0)) this.after(0, finish);
  }

  view(): NodeView {
    const { id, isDiskStalled } = this;
    const { raft, register, wal } = this.process ?? {};
    return {
      id,
      isDiskStalled,
      raft: raft?.viewer.view(),
      ready: raft?.readies.view,
      applied: register?.appliedIndex ?? 0,
      value: register?.value ?? 0,
      disk: wal?.synced ?? this.diskAtCrash,
      wal: wal?.view ?? this.walAtCrash,
    };
  }
}
