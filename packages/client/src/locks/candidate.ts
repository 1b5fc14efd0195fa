/// <reference lib="esnext.disposable" preserve="true" />
import { copyBytes, emptyBytes } from '@quorate/base';
import { type CancelSignal, SignalSource, whenAborted } from '../cancel-signal.ts';
import type { ClientParts } from '../client-parts.ts';
import { isOutage } from '../connection/failure.ts';
import { ClosedError } from '../errors.ts';
import type { KeyValueReader } from '../keys/key-value.ts';
import { retryPause } from '../retry-pause.ts';
import { requireWellFormed } from '../well-formed.ts';
import type { Leadership } from './election.ts';
import { GuardedLeadership } from './guarded-leadership.ts';
import { type OwnedKey, OwnerQueue } from './owner-queue.ts';

/** The options of `lead`. */
export interface LeadOptions<Value = string> {
  /** Identifies this instance to the observers of the election. By default the value is empty. */
  readonly value?: Value | undefined;
  /** If the leader dies, the next instance leads after this time. The default is 10 seconds. */
  readonly ttlSeconds?: number | undefined;
  /** Closes the candidate. */
  readonly signal?: CancelSignal | undefined;
}

/** The work of a leader. It must stop when `leadership.signal` is aborted. */
export type LeaderTask<Value = string> = (leadership: Leadership<Value>) => unknown;

const resignMs = 2_000;

/** Campaigns until it is closed, and runs a task each time that it becomes the leader. */
export class Candidate<Value = string> implements AsyncDisposable {
  private readonly parts: ClientParts;
  private readonly reader: KeyValueReader<Value>;
  private readonly name: string;
  private readonly task: LeaderTask<Value>;
  private readonly ending = new SignalSource();
  private readonly ended: Promise<void>;
  private leadership: GuardedLeadership<Value> | undefined;
  /** The campaigns and tasks that have failed in a row. */
  private failures = 0;

  /** @internal */
  constructor(
    parts: ClientParts,
    reader: KeyValueReader<Value>,
    name: string,
    task: LeaderTask<Value>,
    { value, ttlSeconds, signal }: LeadOptions<Value>,
  ) {
    this.parts = parts;
    this.reader = reader;
    requireWellFormed('the name', name);
    this.name = name;
    this.task = task;
    const encoded = value === undefined ? emptyBytes : copyBytes(reader.codec.encode(value));
    const stops = [
      whenAborted(signal, (reason) => this.end(reason)),
      parts.closing.onCancel(() => this.end(new ClosedError())),
    ];
    this.ended = this.campaign(encoded, ttlSeconds).finally(() => {
      for (const stop of stops) stop();
    });
  }

  /** Each access checks the current time. */
  get isLeader(): boolean {
    return this.leadership?.isHeld === true;
  }

  /** Aborts the signal of the task, waits for the task, and then resigns. So the task must not await this call. */
  close(): Promise<void> {
    this.end(new ClosedError());
    return this.ended;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private end(reason: unknown): void {
    this.ending.abort(reason);
    this.leadership?.guard.end(reason);
  }

  private async campaign(value: Uint8Array, ttlSeconds: number | undefined): Promise<void> {
    const { parts, name } = this;
    const { signal } = this.ending;
    let lastProblem = '';
    while (!signal.aborted) {
      try {
        const queue = new OwnerQueue(parts, this.reader.namespace, name);
        await this.lead(await queue.enter(value, { ttlSeconds, signal }));
        lastProblem = '';
      } catch (error) {
        const problem = isOutage(error) ? 'outage' : String(error);
        if (problem !== lastProblem && !signal.aborted)
          parts.warnings.report(
            `the campaign for ${JSON.stringify(name)} fails, and the client keeps trying: ${error}`,
          );
        lastProblem = problem;
      }
      await retryPause(parts, ++this.failures, signal);
    }
  }

  /** Resolves when both the leadership and the task have ended. */
  private async lead(owned: OwnedKey): Promise<void> {
    const leadership = new GuardedLeadership(this.parts, this.reader, owned, this.describeTask());
    const { guard } = leadership;
    this.leadership = leadership;
    if (this.ending.signal.aborted) guard.end(this.ending.signal.reason);
    await guard.run(() => this.runTask(leadership));
    await new Promise((resolve) => whenAborted(guard.signal, resolve));
    // The lease expires by itself, so `close` need not wait long for a cluster that is out of reach.
    await this.parts.leases.revoke(owned.lease, { timeoutMs: resignMs }).catch(() => {});
  }

  private async runTask(leadership: GuardedLeadership<Value>): Promise<void> {
    const { task } = this;
    const { signal } = leadership;
    try {
      if (leadership.isHeld) await task(leadership);
      this.failures = 0;
    } catch (error) {
      const isAbort = signal.aborted && (error === signal.reason || (error as Error | null)?.name === 'AbortError');
      if (isAbort) this.failures = 0;
      else this.parts.warnings.reportFailure(this.describeTask(), error);
      leadership.guard.end(error);
    }
  }

  private describeTask(): string {
    return `the task of the leader of ${JSON.stringify(this.name)}`;
  }
}
