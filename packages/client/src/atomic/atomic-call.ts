import { latin1ToBytes } from '@quorate/base';
import type { ClientParts } from '../client-parts.ts';
import type { CallOptions } from '../connection/call-types.ts';
import { FunctionScope, type ScopeName } from '../connection/function-scopes.ts';
import { ConflictError, UnavailableError } from '../errors.ts';
import { rootNamespace } from '../keys/namespace.ts';
import { conflictPause } from '../retry-pause.ts';
import { Attempt } from './attempt.ts';
import { commitWrites } from './commit-writes.ts';
import { contains } from './interval.ts';

/** The result of `atomically` with the option `withRevision`. */
export interface AtomicResult<Result> {
  /** The result of the function. */
  readonly result: Result;
  /** The revision of the commit. If there was no commit, it is the revision of the reads, or 0 without reads. */
  readonly revision: number;
}

/** An attempt that is not done has written nothing. If a conflict has caused that, `turnKey` names its key or range. */
type Outcome<Result> =
  ({ readonly isDone: true } & AtomicResult<Result>) | { readonly isDone: false; readonly turnKey?: Uint8Array };

export type AttemptTask<Result> = (attempt: Attempt) => Result | PromiseLike<Result>;

/** One call of `atomically` or `update`, with all its attempts. */
export class AtomicCall {
  private readonly parts: ClientParts;
  private readonly options: CallOptions;
  private readonly scope: FunctionScope;
  /** The scope of the function that has made this call. */
  readonly outer: FunctionScope | undefined;
  /** Only the call's own `timeoutMs` prevents a commit, because a slow function is no mistake. */
  private readonly sendByMs: number | undefined;
  /** The reason why the last attempt was repeated. */
  private lastError: unknown;

  constructor(parts: ClientParts, name: ScopeName, { timeoutMs, signal }: CallOptions) {
    const { clock, defaultTimeoutMs, scopes } = parts.caller.parts;
    this.parts = parts;
    this.options = { timeoutMs, signal };
    this.scope = new FunctionScope(name);
    this.outer = scopes.current;
    this.sendByMs = timeoutMs === undefined ? undefined : clock.nowMs() + (timeoutMs ?? defaultTimeoutMs);
  }

  close(): void {
    this.scope.isOpen = false;
  }

  /**
   * Makes attempts until one is done. The time before this call, such as a wait for a turn, is no part of the default.
   */
  async repeat<Result>(tryOnce: () => Promise<Outcome<Result>>): Promise<AtomicResult<Result>> {
    const { clock, defaultTimeoutMs } = this.parts.caller.parts;
    const endMs = this.sendByMs ?? clock.nowMs() + defaultTimeoutMs;
    for (let conflicts = 1; clock.nowMs() < endMs; conflicts++) {
      const outcome = await tryOnce();
      if (outcome.isDone) return outcome;
      await conflictPause(this.parts, conflicts);
    }
    throw this.timeoutError();
  }

  /** Runs the task, and commits its writes. */
  async attempt<Result>(task: AttemptTask<Result>): Promise<Outcome<Result>> {
    const { parts, scope, options, sendByMs } = this;
    const { signal } = options;
    scope.check();
    if (signal?.aborted) throw signal.reason;
    const attempt = new Attempt(parts, options);
    const { reads, writes, conditions } = attempt;
    const running = attempt.run(() => task(attempt));
    await running.catch(() => {});
    // The function may have caught the error of that read, or have replaced it with its own.
    if (reads.revisionError !== undefined) {
      this.lastError = reads.revisionError;
      return { isDone: false };
    }
    // The reads show a state that the cluster had during the call. So an error, or a result without writes, is final.
    const result = await running;
    await scope.settle(parts.clock);
    this.check(attempt);
    if (writes.isEmpty && conditions.length === 0) return { isDone: true, result, revision: reads.revision };
    const settings = writes.isEmpty ? options : { ...options, sendByMs };
    const commit = await commitWrites(parts, attempt, settings, () => this.check(attempt));
    if (commit.isApplied) return { isDone: true, result, revision: commit.revision };
    attempt.check();
    const { id, expected, actual } = commit.key;
    this.lastError = new ConflictError(rootNamespace.nameOf(latin1ToBytes(id)).key, expected, actual);
    return { isDone: false, turnKey: latin1ToBytes(reads.intervals.find((one) => contains(one, id))?.from ?? id) };
  }

  /** Calls a function of the program, whose writes through the client then fail. */
  callFunction<Result>(call: () => Result): Result {
    return this.parts.caller.parts.scopes.inside(this.scope, call);
  }

  /** Throws if the attempt must neither commit nor return its result. */
  private check(attempt: Attempt): void {
    const { signal } = this.options;
    this.scope.check();
    attempt.check();
    if (signal?.aborted) throw signal.reason;
    if (attempt.writes.isEmpty) return;
    this.outer?.rejectWrite();
    if (this.sendByMs !== undefined && this.parts.clock.nowMs() >= this.sendByMs) throw this.timeoutError();
  }

  private timeoutError(): unknown {
    const { timeoutMs = this.parts.caller.parts.defaultTimeoutMs } = this.options;
    return (
      this.lastError ?? new UnavailableError(`${this.scope.name} has not reached its commit within ${timeoutMs} ms`)
    );
  }
}
