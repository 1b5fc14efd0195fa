import type { AnyConfChange } from './conf-change.ts';
import { nodeStopped, RaftError } from './errors.ts';
import { hex } from './hex.ts';
import { type RaftLogger, silentLogger } from './logger.ts';
import type { MessageInit } from './message.ts';
import type { RawNode } from './raw-node.ts';
import type { Ready } from './ready.ts';
import { type ConfState, NONE } from './state.ts';
import type { Status } from './status.ts';
import { isVoter } from './tracker/configuration.ts';

/** Defers work: `setImmediate`, `queueMicrotask`, or the function of a simulation. */
export interface NodeScheduler {
  /**
   * Runs `callback` after the code that is running now. Everything that happens until then is combined into one Ready.
   */
  defer(callback: () => void): void;
}

/** The dependencies of a {@link RaftNode}. */
export interface NodeDeps {
  /** The raw node. In a new cluster, call `bootstrap` on the raw node first. */
  readonly raw: RawNode;
  /** The scheduler for deferred work. */
  readonly scheduler: NodeScheduler;
  /** Logs changes of the leader at level `info`. By default nothing is logged. */
  readonly logger?: RaftLogger;
}

/** The options of a {@link RaftNode}. */
export interface NodeOptions {
  /**
   * Must have the same value as in the config of the RawNode. If the value is true, a Ready may follow before the
   * previous Ready is done. Default false.
   */
  readonly asyncStorageWrites?: boolean;
  /**
   * Limits the proposals that wait for a leader. Further proposals are rejected with raft/proposal-dropped. Default
   * 10000.
   */
  readonly waitingProposalsMax?: number;
}

/** The part of the standard `AbortSignal` that the node uses. */
export interface AbortSignalLike {
  /** Tells whether the signal is aborted already. */
  readonly aborted: boolean;
  /** Registers a listener for the abort. */
  addEventListener(type: 'abort', listener: () => void): void;
  /** Removes the listener. */
  removeEventListener(type: 'abort', listener: () => void): void;
}

interface WaitingProposal {
  readonly attempt: () => RaftError | undefined;
  readonly resolve: () => void;
  readonly reject: (error: RaftError) => void;
}

/**
 * An event-driven node that wraps a {@link RawNode}. No other code may use that RawNode. The node processes input at
 * once, and {@link ready} returns the resulting work, one Ready at a time. After the node is stopped, all methods that
 * pass input to raft throw raft/stopped. `step` returns this error instead, and promises reject with it.
 */
export class RaftNode {
  private readonly raw: RawNode;
  private readonly scheduler: NodeScheduler;
  private readonly logger: RaftLogger;
  private readonly asyncStorageWrites: boolean;
  private readonly waitingProposalsMax: number;
  private readonly waiting = new Set<WaitingProposal>();
  private resolveReady: ((result: IteratorResult<Ready, undefined>) => void) | undefined;
  private isDeferred = false;
  private isAdvanceDue = false;
  private isStopped = false;
  private knownLeader = NONE;
  /** The node has applied its own removal and knows no new leader since then. Nobody would accept its proposals. */
  private isRemoved = false;

  /** Starts at once. The first Ready is created when {@link ready} is called. */
  constructor(deps: NodeDeps, options: NodeOptions = {}) {
    this.raw = deps.raw;
    this.scheduler = deps.scheduler;
    this.logger = deps.logger ?? silentLogger;
    this.asyncStorageWrites = options.asyncStorageWrites ?? false;
    this.waitingProposalsMax = options.waitingProposalsMax ?? 10_000;
    this.scheduleReady();
  }

  // Output.

  /**
   * Yields each Ready until the node is stopped. Unless storage writes are asynchronous, {@link advance} must be called
   * after each Ready. The next Ready comes only after that call. Only one consumer is allowed. If the consumer fails,
   * it should stop the node.
   */
  ready(): AsyncIterableIterator<Ready> {
    const iterator: AsyncIterableIterator<Ready> = {
      next: () => this.nextReady(),
      return: () => Promise.resolve({ done: true, value: undefined }),
      [Symbol.asyncIterator]: () => iterator,
    };
    return iterator;
  }

  private nextReady(): Promise<IteratorResult<Ready, undefined>> {
    if (this.isStopped) return Promise.resolve({ done: true, value: undefined });
    if (this.resolveReady !== undefined) return Promise.reject(new Error('ready() has one consumer'));
    return new Promise((resolve) => {
      this.resolveReady = resolve;
      this.scheduleReady();
    });
  }

  /** Reports that everything in the last Ready is stored, sent and applied. */
  advance(): void {
    if (this.isStopped || !this.isAdvanceDue) return;
    this.isAdvanceDue = false;
    this.raw.advance();
    this.scheduleReady();
  }

  /** Must be called after every operation that may have changed the state. */
  private scheduleReady(): void {
    if (this.isDeferred || this.isStopped) return;
    this.isDeferred = true;
    this.scheduler.defer(() => this.deliverReady());
  }

  private deliverReady(): void {
    this.isDeferred = false;
    if (this.isStopped) return;
    this.updateLeader();
    const { resolveReady } = this;
    if (resolveReady === undefined || this.isAdvanceDue || !this.raw.hasReady()) return;
    this.resolveReady = undefined;
    this.isAdvanceDue = !this.asyncStorageWrites;
    resolveReady({ done: false, value: this.raw.ready() });
  }

  private updateLeader(): void {
    const { id, softState, hardState } = this.raw.basicStatus();
    const { leader } = softState;
    if (leader !== this.knownLeader) {
      const previous = this.knownLeader;
      this.knownLeader = leader;
      this.isRemoved = false;
      const head = `raft.node: ${hex(id)}`;
      const tail = `at term ${hardState.term}`;
      if (leader === NONE) this.logger.info?.(`${head} lost leader ${hex(previous)} ${tail}`);
      else if (previous === NONE) this.logger.info?.(`${head} elected leader ${hex(leader)} ${tail}`);
      else this.logger.info?.(`${head} changed leader from ${hex(previous)} to ${hex(leader)} ${tail}`);
    }
    if (this.acceptsProposals()) this.proposeWaiting();
  }

  private acceptsProposals(): boolean {
    return this.raw.basicStatus().softState.leader !== NONE && !this.isRemoved;
  }

  private proposeWaiting(): void {
    if (this.waiting.size === 0) return;
    const released = [...this.waiting];
    this.waiting.clear();
    for (const { attempt, resolve, reject } of released) {
      const failed = attempt();
      if (failed === undefined) resolve();
      else reject(failed);
    }
    this.scheduleReady();
  }

  // Input.

  /** See {@link RawNode.tick}. @throws {RaftError} raft/stopped */
  tick(): void {
    this.run((raw) => raw.tick());
  }

  /** See {@link RawNode.campaign}. @throws {RaftError} raft/stopped */
  campaign(): void {
    this.run((raw) => raw.campaign());
  }

  /** Handles a message from another node. @returns the result of {@link RawNode.step}, or raft/stopped. */
  step(message: MessageInit): RaftError | undefined {
    return this.isStopped ? nodeStopped : this.run((raw) => raw.step(message));
  }

  /**
   * Proposes payloads in order. While there is no leader, or this node is not in the configuration, the call waits.
   * `signal` aborts the wait. The call resolves when raft has accepted the payloads. The payloads are not committed at
   * this time, and may never be committed.
   * @throws {RaftError} raft/proposal-dropped, raft/stopped, raft/aborted, as a rejection
   */
  propose(payloads: Uint8Array | readonly Uint8Array[], signal?: AbortSignalLike): Promise<void> {
    // Checking the class would fail for bytes of another realm, for example of a frame or of a test runner's context.
    const batch = ArrayBuffer.isView(payloads) ? [payloads] : payloads;
    return this.proposeOrWait(() => this.raw.proposeBatch(batch), signal);
  }

  /** Does the same as {@link propose} with a configuration change; see {@link RawNode.proposeConfChange}. */
  proposeConfChange(change: AnyConfChange, signal?: AbortSignalLike): Promise<void> {
    return this.proposeOrWait(() => this.raw.proposeConfChange(change), signal);
  }

  private proposeOrWait(attempt: () => RaftError | undefined, signal: AbortSignalLike | undefined): Promise<void> {
    if (this.isStopped) return Promise.reject(nodeStopped);
    if (signal?.aborted) return Promise.reject(aborted());
    if (this.acceptsProposals()) {
      const failed = this.run(attempt);
      return failed === undefined ? Promise.resolve() : Promise.reject(failed);
    }
    if (this.waiting.size >= this.waitingProposalsMax) {
      return Promise.reject(new RaftError('raft/proposal-dropped', 'too many proposals wait for a leader'));
    }
    return new Promise((resolve, reject) => this.wait(attempt, resolve, reject, signal));
  }

  private wait(
    attempt: () => RaftError | undefined,
    resolve: () => void,
    reject: (error: RaftError) => void,
    signal: AbortSignalLike | undefined,
  ): void {
    const onAbort = () => {
      if (this.waiting.delete(waiting)) reject(aborted());
    };
    const waiting: WaitingProposal = {
      attempt,
      resolve: () => {
        signal?.removeEventListener('abort', onAbort);
        resolve();
      },
      reject: (error) => {
        signal?.removeEventListener('abort', onAbort);
        reject(error);
      },
    };
    signal?.addEventListener('abort', onAbort);
    this.waiting.add(waiting);
  }

  /** See {@link RawNode.applyConfChange}. @throws {RaftError} raft/stopped */
  applyConfChange(change: AnyConfChange): ConfState {
    const wasMember = this.isMember();
    const confState = this.run((raw) => raw.applyConfChange(change));
    if (wasMember && !this.isMember()) this.isRemoved = true;
    return confState;
  }

  private isMember(): boolean {
    const { id, config } = this.raw.status();
    return isVoter(config, id) || config.learners.has(id);
  }

  /** See {@link RawNode.readIndex}. @throws {RaftError} raft/stopped */
  readIndex(context: Uint8Array): void {
    this.run((raw) => raw.readIndex(context));
  }

  /** See {@link RawNode.transferLeader}. @throws {RaftError} raft/stopped */
  transferLeadership(transferee: bigint): void {
    this.run((raw) => raw.transferLeader(transferee));
  }

  /** See {@link RawNode.forgetLeader}. @throws {RaftError} raft/stopped */
  forgetLeader(): void {
    this.run((raw) => raw.forgetLeader());
  }

  /** See {@link RawNode.reportUnreachable}. @throws {RaftError} raft/stopped */
  reportUnreachable(id: bigint): void {
    this.run((raw) => raw.reportUnreachable(id));
  }

  /** See {@link RawNode.reportSnapshot}. @throws {RaftError} raft/stopped */
  reportSnapshot(id: bigint, status: 'finished' | 'failed'): void {
    this.run((raw) => raw.reportSnapshot(id, status));
  }

  /** See {@link RawNode.status}. This method also works on a stopped node. */
  status(): Status {
    return this.raw.status();
  }

  /** Ends {@link ready} and rejects all waiting and later calls. */
  stop(): void {
    if (this.isStopped) return;
    this.isStopped = true;
    for (const { reject } of this.waiting) reject(nodeStopped);
    this.waiting.clear();
    this.resolveReady?.({ done: true, value: undefined });
    this.resolveReady = undefined;
  }

  private run<T>(body: (raw: RawNode) => T): T {
    if (this.isStopped) throw nodeStopped;
    const result = body(this.raw);
    this.scheduleReady();
    return result;
  }
}

function aborted(): RaftError {
  return new RaftError('raft/aborted', 'the proposal was given up before there was a leader');
}
