import { type etcdserverpb, mvccpb } from '@quorate/api';
import { latin1ToBytes } from '@quorate/base';
import type { ClientParts } from '../client-parts.ts';
import type { CallOptions } from '../connection/call-types.ts';
import { ConflictError, InvalidRequestError } from '../errors.ts';
import { contains, type Interval, isEmpty, type KeyId } from './interval.ts';
import { ReadSet } from './read-set.ts';
import { UpdateOrder } from './update-order.ts';
import { type PendingPut, WriteSet } from './write-set.ts';

/** One call of the function of `atomically`, or one attempt of `update`. All namespaces of a `tx` share this state. */
export class Attempt {
  readonly reads: ReadSet;
  readonly writes = new WriteSet();
  readonly updates = new UpdateOrder();
  /** The comparisons of `tx.if`. */
  readonly conditions: etcdserverpb.Compare[] = [];
  private readonly options: CallOptions;
  /** The puts with `ifRevision`. */
  private readonly expectations: { readonly id: KeyId; readonly name: string; readonly revision: number }[] = [];
  private pendingCalls = 0;
  private isOver = false;
  private lateCall: InvalidRequestError | undefined;

  constructor({ caller }: ClientParts, options: CallOptions) {
    this.reads = new ReadSet(caller);
    this.options = options;
  }

  /**
   * Runs the program's function, and checks that its writes may be committed.
   * @throws ConflictError if a key does not have the revision that a put demands
   */
  async run<Result>(task: () => Result | PromiseLike<Result>): Promise<Result> {
    let result: Result;
    try {
      result = await task();
    } finally {
      this.isOver = true;
    }
    // The writes that follow such a call would be missing from the commit, as with `forEach(async …)`.
    if (this.pendingCalls > 0)
      throw new InvalidRequestError(
        'the function of atomically has ended before one of its reads; await each tx.get, tx.range, tx.count and tx.update',
      );
    for (const { id, name, revision } of this.expectations) {
      const actual = (await this.read(id))?.modRevision ?? 0;
      if (actual !== revision) throw new ConflictError(name, revision, actual);
    }
    return result;
  }

  /** @throws InvalidRequestError */
  requireRunning(call: string): void {
    if (!this.isOver) return;
    const error = new InvalidRequestError(`${call} was called after the function of atomically had ended`);
    this.lateCall ??= error;
    throw error;
  }

  /** @throws InvalidRequestError if work that the function has not awaited has used `tx` */
  check(): void {
    if (this.lateCall !== undefined) throw this.lateCall;
  }

  /** Runs a call that the function must await. */
  async track<Result>(call: () => Promise<Result>): Promise<Result> {
    this.pendingCalls++;
    try {
      return await call();
    } finally {
      this.pendingCalls--;
    }
  }

  /** Reads a key as it is stored. */
  read(id: KeyId, options: CallOptions = {}): Promise<mvccpb.KeyValue | undefined> {
    return this.track(() => this.reads.read(id, this.withDefaults(options)));
  }

  /** Reads a range as the writes so far leave it, in the order of its keys. */
  async readRange(interval: Interval, keysOnly: boolean, options: CallOptions): Promise<mvccpb.KeyValue[]> {
    if (isEmpty(interval)) return [];
    const stored = await this.track(() => this.reads.readRange(interval, keysOnly, this.withDefaults(options)));
    const put = [...this.writes.puts.keys()].filter((id) => contains(interval, id) && !stored.has(id));
    return [...stored.keys(), ...put]
      .sort()
      .flatMap((id) => afterWrite(id, stored.get(id), this.writes.find(id)) ?? []);
  }

  expectRevision(id: KeyId, name: string, revision: number): void {
    this.expectations.push({ id, name, revision });
  }

  private withDefaults({ timeoutMs, signal }: CallOptions): CallOptions {
    return { timeoutMs: timeoutMs ?? this.options.timeoutMs, signal: signal ?? this.options.signal };
  }
}

/** Returns a key as the function sees it after its own write. The revisions and the version stay those of `stored`. */
export function afterWrite(
  id: KeyId,
  stored: mvccpb.KeyValue | undefined,
  written: PendingPut | 'deleted' | undefined,
): mvccpb.KeyValue | undefined {
  if (written === undefined) return stored;
  if (written === 'deleted') return undefined;
  const { createRevision, modRevision, version } = stored ?? {};
  const [key, lease] = [latin1ToBytes(id), written.keepLease ? stored?.lease : written.lease];
  return mvccpb.KeyValue.create({ key, value: written.value, createRevision, modRevision, version, lease });
}
