/// <reference lib="esnext.disposable" preserve="true" />

import { Deferred } from '@quorate/base';
import { withCallerStack } from '../caller-stack.ts';
import { type CancelSignal, SignalSource, whenAborted } from '../cancel-signal.ts';
import type { ClientParts } from '../client-parts.ts';
import type { CallOptions } from '../connection/call-types.ts';
import { isOutage } from '../connection/failure.ts';
import { ClosedError, LeaseLostError } from '../errors.ts';
import type { Key } from '../key-selector.ts';
import { bytes } from '../keys/codecs.ts';
import { type Condition, compare } from '../keys/compare.ts';
import { KeyValueReader } from '../keys/key-value.ts';
import type { Namespace } from '../keys/namespace.ts';
import { quoteKey } from '../keys/namespace.ts';
import { op, Transaction } from '../keys/transaction.ts';
import type { Lease } from '../leases/lease.ts';
import { retryPause } from '../retry-pause.ts';
import type { KeyEvent } from '../watch/key-event.ts';
import { type ResetEvent, Watch } from '../watch/watch.ts';

/**
 * The state of a registration:
 * - `registered`: the key exists with the lease of this registration.
 * - `lease-lost`: the lease has ended, or the client could not renew it in time. The key may be missing.
 * - `deleted`: a client has deleted the key, or the cluster was restored without it.
 * - `replaced`: another client has written the key. The registration waits until that key is deleted.
 * - `closed`: the program has closed the registration or its client.
 */
export type RegistrationState = 'registered' | 'lease-lost' | 'deleted' | 'replaced' | 'closed';

/** The options of `register`. */
export interface RegisterOptions {
  /** If the program stops without closing the registration, the key expires after this time. The default is 10. */
  readonly ttlSeconds?: number | undefined;
  /**
   * Receives each new state, so `registered` ends a gap. Without this function, the client reports each gap as a
   * warning.
   */
  readonly onChange?: ((state: Exclude<RegistrationState, 'closed'>) => unknown) | undefined;
  /** The timeout of each request. */
  readonly timeoutMs?: number | undefined;
  /** Closes the registration. */
  readonly signal?: CancelSignal | undefined;
}

const defaultTtlSeconds = 10;
/** A registration recognizes this number of its own leases, which a restore may bring back. */
const leasesMax = 16;

/**
 * Keeps a key in the cluster until it is closed. Only the first write replaces the key of another client, so two
 * registrations of one key do not overwrite each other in turn.
 */
export class Registration implements AsyncDisposable {
  private readonly parts: ClientParts;
  private readonly reader: KeyValueReader<Uint8Array>;
  private readonly key: Key;
  private readonly value: Uint8Array;
  private readonly options: RegisterOptions;
  private readonly ending = new SignalSource();
  private readonly call: CallOptions;
  private readonly untilClosed: (() => void)[] = [];
  /** The leases of this registration, oldest first. The key may still depend on a lost lease that is not revoked. */
  private readonly leases = new Map<bigint, 'granted' | 'revoked'>();
  private lease: Lease | undefined;
  private current: RegistrationState | 'starting' = 'starting';
  /** Resolves when the key or the lease may have changed. */
  private change = new Deferred();
  private lastProblem: string | undefined;
  private closed: Promise<void> | undefined;

  /** @internal */
  constructor(parts: ClientParts, namespace: Namespace, key: Key, value: Uint8Array, options: RegisterOptions) {
    this.parts = parts;
    this.reader = new KeyValueReader(namespace, bytes);
    this.key = key;
    this.value = value;
    this.options = options;
    this.call = { timeoutMs: options.timeoutMs, signal: this.ending.signal };
  }

  /** Each access checks the current time, so the state is correct even directly after the process was suspended. */
  get state(): RegistrationState {
    const { current } = this;
    if (current !== 'registered' && current !== 'starting') return current;
    return this.lease?.isAlive === true ? 'registered' : 'lease-lost';
  }

  /** Deletes the key, unless another client has replaced it. After a failure the key expires with its lease. */
  close(): Promise<void> {
    return this.end(new ClosedError());
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** @internal Writes the key for the first time. */
  async start(): Promise<void> {
    const end = (reason: unknown) => void this.end(reason).catch(() => {});
    this.untilClosed.push(
      whenAborted(this.options.signal, end),
      this.parts.closing.onCancel(() => end(new ClosedError())),
    );
    try {
      const lease = await this.liveLease();
      await this.putIf(compare.lease(this.key, '!=', lease.id), lease);
      if (this.ending.signal.aborted) throw this.ending.signal.reason;
    } catch (error) {
      end(error);
      throw withCallerStack(error);
    }
    this.current = 'registered';
    if (this.lease === undefined) this.report('lease-lost');
    void this.repeat(() => this.watchKey());
    void this.repeat(async () => {
      await this.change.promise;
      this.change = new Deferred();
      await this.repair().catch((error: unknown) => {
        this.change.resolve();
        throw error;
      });
    });
  }

  /** Runs the action again and again until the registration is closed, with a pause after each failure. */
  private async repeat(action: () => Promise<void>): Promise<void> {
    const { signal } = this.ending;
    for (let failures = 0; !signal.aborted;) {
      try {
        await action();
        failures = 0;
      } catch (error) {
        if (signal.aborted) return;
        this.warnOf(error);
        await retryPause(this.parts, ++failures, signal);
      }
    }
  }

  /** The watch may lag behind this client's writes. So an event only tells that the key must be read. */
  private async watchKey(): Promise<void> {
    const options = { snapshot: true, signal: this.ending.signal };
    const watch = new Watch<KeyEvent<Uint8Array> | ResetEvent>(this.parts, this.reader, this.key, options);
    for await (const { events } of watch.batches()) {
      const last = events.at(-1);
      const isAsKnown = last?.type === 'put' && last.current.lease === this.lease?.id && this.current === 'registered';
      if (last !== undefined && !isAsKnown) this.change.resolve();
    }
  }

  private async repair(): Promise<void> {
    for (;;) {
      const [found] = (await this.transaction().do(op.get(this.key)).commit(this.call)).results;
      if (found !== undefined && !this.leases.has(found.lease)) return this.settle('replaced');
      if (found !== undefined && found.lease === this.lease?.id) return this.settle('registered');
      if (this.current === 'registered' || this.current === 'replaced') this.report('deleted');
      const lease = await this.liveLease();
      const isWritten = await this.putIf(compare.modRevision(this.key, '=', found?.modRevision ?? 0), lease);
      if (isWritten && lease === this.lease) return this.settle('registered');
    }
  }

  /** Revokes the lost leases, on which the key no longer depends. */
  private settle(state: 'registered' | 'replaced'): void {
    this.lastProblem = undefined;
    for (const id of this.leases.keys()) if (id !== this.lease?.id) this.retire(id);
    this.report(state);
  }

  private retire(id: bigint): void {
    if (this.leases.get(id) === 'granted') this.parts.leases.cleanUp(id);
    this.leases.set(id, 'revoked');
  }

  private async liveLease(): Promise<Lease> {
    if (this.lease !== undefined) return this.lease;
    const lease = await this.parts.leases.grant(this.options.ttlSeconds ?? defaultTtlSeconds, this.call);
    if (this.ending.signal.aborted) {
      this.parts.leases.abandon(lease, 'the registration is closed');
      throw this.ending.signal.reason;
    }
    // A cluster keeps its leases through its own outage. The key then moves to the next lease without a delete.
    this.parts.leases.keepAfterLoss(lease);
    this.lease = lease;
    const [oldest = lease.id] = this.leases.set(lease.id, 'granted').keys();
    if (this.leases.size > leasesMax) {
      this.retire(oldest);
      this.leases.delete(oldest);
    }
    whenAborted(lease.signal, () => {
      this.lease = undefined;
      if (this.current === 'registered') this.report('lease-lost');
      this.change.resolve();
    });
    return lease;
  }

  private async putIf(condition: Condition<Uint8Array>, lease: Lease): Promise<boolean> {
    const transaction = this.transaction()
      .if(condition)
      .do(op.put(this.key, this.value, { lease }));
    try {
      return (await transaction.commit({ ...this.call, idempotent: true })).succeeded;
    } catch (error) {
      if (error instanceof LeaseLostError) this.parts.leases.abandon(lease, 'the lease has expired or was revoked');
      throw error;
    }
  }

  private transaction(): Transaction<Uint8Array> {
    return new Transaction(this.parts, this.reader, [], [], []);
  }

  private report(state: Exclude<RegistrationState, 'closed'>): void {
    if (this.current === state || this.current === 'closed') return;
    this.current = state;
    const { onChange } = this.options;
    const { warnings } = this.parts;
    if (onChange !== undefined) warnings.runCallback('onChange of a registration', () => onChange(state));
    else if (state !== 'registered') warnings.report(`${this.describe()} is interrupted: ${state}`);
  }

  /** Reports an error that does not end by itself, such as a missing permission. */
  private warnOf(error: unknown): void {
    if (isOutage(error) || error instanceof LeaseLostError || String(error) === this.lastProblem) return;
    this.lastProblem = String(error);
    this.parts.warnings.report(`${this.describe()} fails, and the client keeps trying: ${error}`);
  }

  private describe(): string {
    const { namespace } = this.reader;
    return `the registration of ${quoteKey(namespace, namespace.nameOf(namespace.rangeOf(this.key).key).key)}`;
  }

  private end(reason: unknown): Promise<void> {
    this.closed ??= this.revokeLeases(reason);
    return this.closed;
  }

  /** A revocation deletes the key only if the key still has that lease. */
  private async revokeLeases(reason: unknown): Promise<void> {
    this.current = 'closed';
    this.ending.abort(reason);
    this.change.resolve();
    for (const stop of this.untilClosed) stop();
    const granted = [...this.leases].filter(([, state]) => state === 'granted');
    await Promise.all(granted.map(([id]) => this.parts.leases.revoke(id, { timeoutMs: this.options.timeoutMs })));
  }
}
