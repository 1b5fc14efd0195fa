import { CodedError, type CrashMode, type Logger, type SeededRandom, type Timer } from '@quorate/base';
import type { WaitingPeerSource } from '@quorate/rafthttp';
import type { Scheduler, Trace } from '@quorate/simulated-io';
import {
  type ClockSkew,
  type DiskSpeed,
  type ProcessScheduler,
  SimulatedClock,
  SimulatedDisk,
  sourceOf,
} from '@quorate/simulated-io';
import { MetricsRegistry } from '@quorate/telemetry';
import { createGrpcServer, type GrpcServer } from '@quorate/transport';
import type { MemberTuning } from 'quorate/parts';
import {
  type Member,
  type MemberConfig,
  type MemberDeps,
  makeConfig,
  openPilotedMember,
  parseArguments,
} from 'quorate/parts';

/** The buffer of a stream. It is small, so that a slow watcher falls behind. */
const streamHighWaterBytes = 300;

/** Errors that JavaScript throws itself. */
const programmingErrors = [TypeError, RangeError, ReferenceError, SyntaxError, URIError];

/** The dependencies of a node, besides its clock. */
export interface SimulatedNodeDeps {
  readonly scheduler: Scheduler;
  readonly trace: Trace;
  readonly seed: number;
  readonly tuning: MemberTuning;
  /** Returns the other dependencies of a member, for one process of the node. */
  readonly memberDepsOf: (
    node: SimulatedNode,
    clock: SimulatedClock,
    random: SeededRandom,
  ) => Omit<MemberDeps, OwnDeps>;
  /** The node calls it when a process has begun, before the process reads a file. */
  readonly onStart: (node: SimulatedNode) => void;
  /** The node calls it when its member has found damage at the start. */
  readonly onHealing: (node: SimulatedNode) => void;
  /** The node calls it when the member is open, before the member joins the cluster. */
  readonly onMemberOpen: (node: SimulatedNode) => void;
  /** The node calls it when a process ends, by a planned fault or because its member failed. */
  readonly onDown: (node: SimulatedNode, cause: DownCause) => void;
}

type OwnDeps = 'clock' | 'disk' | 'random' | 'logger' | 'metrics' | 'onFatal';

export interface DownCause {
  readonly kind: 'crash' | 'fatal' | 'stopped';
  readonly text: string;
  /** The code of the error that the member failed with. */
  readonly code?: string | undefined;
  /**
   * Tells whether the error is a programming error. Whatever a disk does, a member must report a {@link CodedError}.
   */
  readonly isProgrammingError?: boolean;
  /** Tells whether the simulator injected a disk fault into this process, so that a failure is correct. */
  readonly isExpected: boolean;
  readonly wasOpen: boolean;
}

export interface SimulatedNodeSettings {
  readonly name: string;
  /** The index of the node in the cluster. It determines the port of its URLs. */
  readonly index: number;
  readonly speed: DiskSpeed;
  readonly skew: ClockSkew;
}

/** The member of the current process. */
interface RunningMember {
  readonly member: Member;
  readonly grpc: GrpcServer;
  readonly metrics: MetricsRegistry;
}

/** A simulated node: a disk that survives crashes, and a real member while the process runs. */
export class SimulatedNode implements ProcessScheduler {
  readonly name: string;
  readonly index: number;
  readonly scheduler: Scheduler;
  disk: SimulatedDisk;
  readonly skew: ClockSkew;
  private readonly deps: SimulatedNodeDeps;
  private readonly speed: DiskSpeed;
  private startCount = 0;
  private isUp = false;
  private toolProcessNumber: number | undefined;
  private pausedUntilMs = 0;
  private running: RunningMember | undefined;
  private isExpected = false;
  private readonly downListeners = new Set<() => void>();
  /** The paths of the methods to which the node has sent a successful response. */
  readonly answeredMethods = new Set<string>();
  /** The time at which the current process started. */
  upSinceMs = 0;
  /** Tells whether the member serves peers and clients. */
  isServing = false;
  /** The code of the error with which the last process failed. */
  failureCode: string | undefined;
  /** Tells whether an operation of the disk has ever failed, which may have lost data. */
  hasDiskFailed = false;
  /** The peer URL of a node that has left its first address. */
  movedUrl: string | undefined;
  /** The flags of every start. */
  flags: readonly string[] = [];
  joinToken: MemberDeps['joinToken'];
  /** Replaces the usual settings of the simulator. */
  tuning: MemberTuning = {};
  /** The autopilot answers other members through it, until the member is open. */
  waiting: WaitingPeerSource | undefined;

  constructor(deps: SimulatedNodeDeps, settings: SimulatedNodeSettings) {
    this.deps = deps;
    this.scheduler = deps.scheduler;
    this.name = settings.name;
    this.index = settings.index;
    this.skew = settings.skew;
    this.speed = settings.speed;
    this.disk = this.newDisk();
  }

  private newDisk(): SimulatedDisk {
    const { scheduler, trace, seed } = this.deps;
    return new SimulatedDisk(
      {
        random: sourceOf(seed, `disk ${this.name} ${this.startCount}`),
        nowMs: () => scheduler.nowMs,
        isUp: () => this.isUp,
        after: (delayMs, callback) => void this.at(scheduler.nowMs + delayMs, callback),
        onCrash: (operation, path) =>
          this.endProcess({ kind: 'crash', text: `at ${operation} of ${path}`, isExpected: true }),
        onFault: (fault, operation, path) => {
          // A member must survive a full disk.
          if (fault !== 'no-more-blocks') {
            this.isExpected = true;
            this.hasDiskFailed = true;
          }
          const what =
            typeof fault === 'string' ? fault : `misdirect by ${fault.byBytes} into ${fault.into ?? 'itself'}`;
          trace.add(this.name, `disk: ${what} at ${operation} of ${path}`);
        },
      },
      this.speed,
    );
  }

  get url(): string {
    return this.movedUrl ?? `http://localhost:${12_000 + this.index}`;
  }

  get clientUrl(): string {
    return `http://localhost:${13_000 + this.index}`;
  }

  get isAlive(): boolean {
    return this.isUp;
  }

  /** A tool has no connections as a member. */
  get runsTool(): boolean {
    return this.isUp && this.toolProcessNumber === this.processNumber;
  }

  /** The member of the current process, once it is open. */
  get member(): Member | undefined {
    return this.running?.member;
  }

  get grpc(): GrpcServer | undefined {
    return this.running?.grpc;
  }

  get metrics(): MetricsRegistry | undefined {
    return this.running?.metrics;
  }

  /** Returns whether the process has run without a pause since this time. */
  hasRunSince(sinceMs: number): boolean {
    return this.isUp && this.upSinceMs <= sinceMs && this.pausedUntilMs <= sinceMs;
  }

  get processNumber(): number {
    return this.startCount;
  }

  /** Returns whether this process is still running. */
  isCurrentProcess(processNumber: number): boolean {
    return this.isUp && this.startCount === processNumber;
  }

  at(atMs: number, callback: () => void): Timer {
    const { processNumber } = this;
    let timer: Timer;
    const run = () => {
      if (!this.isCurrentProcess(processNumber)) return;
      if (this.pausedUntilMs > this.scheduler.nowMs) timer = this.scheduler.at(this.pausedUntilMs, run);
      else this.run(processNumber, callback);
    };
    timer = this.scheduler.at(atMs, run);
    return { cancel: () => timer.cancel() };
  }

  /** An uncaught error ends the process, as it does on a real node. A failed read of the database is an example. */
  private run(processNumber: number, callback: () => void): void {
    try {
      callback();
    } catch (error) {
      this.memberFailed(processNumber, error);
    }
  }

  /** From now on any failure of the current member is correct. */
  expectFailure(): void {
    this.isExpected = true;
  }

  /** Calls the listener once when the current process ends. Returns a function that removes the listener. */
  onDown(callback: () => void): () => void {
    this.downListeners.add(callback);
    return () => {
      this.downListeners.delete(callback);
    };
  }

  /** Suspends the process until this time, as SIGSTOP or the migration of a virtual machine does. */
  pause(untilMs: number): void {
    this.pausedUntilMs = Math.max(this.pausedUntilMs, untilMs);
  }

  /** Starts a process with the member whose data is on the disk, or with a new one. */
  start(): void {
    if (!this.isUp) this.beginProcess((processNumber) => this.runMember(processNumber));
  }

  /** Runs another program on the stopped node. Resolves when its process has ended, perhaps by a crash. */
  runTool(tool: (deps: MemberDeps, config: MemberConfig) => Promise<void>): Promise<void> {
    return new Promise((resolve) => {
      this.onDown(resolve);
      this.beginProcess(async (processNumber) => {
        this.toolProcessNumber = processNumber;
        await tool(this.depsOf(processNumber), this.config());
        if (this.isCurrentProcess(processNumber))
          this.endProcess({ kind: 'stopped', text: 'the tool has ended', isExpected: true });
      });
    });
  }

  private beginProcess(run: (processNumber: number) => Promise<void>): void {
    this.startCount++;
    this.isUp = true;
    this.isExpected = false;
    this.upSinceMs = this.scheduler.nowMs;
    this.deps.trace.add(this.name, `start ${this.startCount}`);
    this.deps.onStart(this);
    const { processNumber } = this;
    run(processNumber).catch((error: unknown) => this.memberFailed(processNumber, error));
  }

  private depsOf(processNumber: number): MemberDeps {
    const clock = new SimulatedClock(this, this.skew);
    const random = sourceOf(this.deps.seed, `member ${this.name} ${processNumber}`);
    return {
      ...this.deps.memberDepsOf(this, clock, random),
      clock,
      random,
      logger: this.loggerOf(processNumber),
      metrics: new MetricsRegistry(),
      disk: this.disk.disk,
      joinToken: this.joinToken,
      onStartStep: (step) => {
        if (step === 'healing damaged files' && this.isCurrentProcess(processNumber)) this.deps.onHealing(this);
      },
      onFatal: (error) => this.memberFailed(processNumber, error),
    };
  }

  private async runMember(processNumber: number): Promise<void> {
    const { trace } = this.deps;
    const deps = this.depsOf(processNumber);
    const { clock, logger, metrics } = deps;
    const serveWaiting = (source: WaitingPeerSource) => {
      if (this.isCurrentProcess(processNumber)) this.waiting = source;
    };
    const member = await openPilotedMember({ ...deps, serveWaiting, checkWanted: () => {} }, this.config());
    if (!this.isCurrentProcess(processNumber)) return;
    const grpc = createGrpcServer({ clock, logger }, { streamHighWaterBytes });
    member.serveOn(grpc);
    await member.checkInitially();
    if (!this.isCurrentProcess(processNumber)) return;
    this.running = { member, grpc, metrics };
    this.waiting = undefined;
    this.deps.onMemberOpen(this);
    trace.add(this.name, `open, applied ${member.appliedIndex()} revision ${member.revision()}`);
    await member.start();
    if (!this.isCurrentProcess(processNumber)) return;
    this.isServing = true;
    trace.add(this.name, 'serves');
  }

  private config(): MemberConfig {
    const config = makeConfig(
      parseArguments([
        `--name=${this.name}`,
        `--initial-advertise-peer-urls=${this.url}`,
        `--advertise-client-urls=${this.clientUrl}`,
        ...this.flags,
      ]),
    );
    return { ...config, tuning: { ...this.deps.tuning, ...this.tuning } };
  }

  private loggerOf(processNumber: number): Logger {
    const trace = (level: string) => (message: string, fields?: Readonly<Record<string, unknown>>) => {
      if (this.startCount === processNumber && this.isUp)
        this.deps.trace.add(this.name, `${level}: ${message}${fieldsText(fields)}`);
    };
    return { debug() {}, info: trace('info'), warn: trace('warn'), error: trace('error') };
  }

  private memberFailed(processNumber: number, error: unknown): void {
    if (!this.isCurrentProcess(processNumber)) return;
    const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
    const code = error instanceof CodedError ? error.code : undefined;
    const isProgrammingError = programmingErrors.some((kind) => error instanceof kind);
    const { isExpected } = this;
    this.endProcess({ kind: 'fatal', text: text.replaceAll('\n', ' | '), code, isProgrammingError, isExpected });
  }

  /** Ends the process, by a power loss or a kill. {@link recover} decides which unsynced data the disk keeps. */
  crash(text: string): void {
    if (this.isUp) this.endProcess({ kind: 'crash', text, isExpected: true });
  }

  private endProcess(cause: Omit<DownCause, 'wasOpen'>): void {
    if (!this.isUp) return;
    const wasOpen = this.running !== undefined;
    this.failureCode = cause.code;
    this.isUp = false;
    this.isServing = false;
    this.running = undefined;
    this.waiting = undefined;
    this.pausedUntilMs = 0;
    this.disk.disk.stop();
    // The trace omits the stack, because it must not depend on the location of the program.
    this.deps.trace.add(this.name, `down, ${cause.kind}: ${cause.text.split(' | ', 1)[0]}`);
    const listeners = [...this.downListeners];
    this.downListeners.clear();
    for (const listener of listeners) listener();
    this.deps.onDown(this, { ...cause, wasOpen });
  }

  /** Discards unsynced data as `mode` specifies. The caller does this before the next {@link start}. */
  recover(mode: CrashMode): void {
    this.deps.trace.add(this.name, `recover ${mode}`);
    this.disk.disk.crash(sourceOf(this.deps.seed, `recover ${this.name} ${this.startCount}`), mode);
  }

  /** Replaces the disk with an empty one while the node is down. */
  wipe(): void {
    this.deps.trace.add(this.name, 'wipe');
    this.disk = this.newDisk();
  }
}

function fieldsText(fields: Readonly<Record<string, unknown>> | undefined): string {
  if (fields === undefined) return '';
  return ` ${JSON.stringify(fields, (_, value) => (typeof value === 'bigint' ? value.toString(16) : value))}`;
}
