import type { mvccpb } from '@quorate/api';
import type { ClientParts } from '../client-parts.ts';
import type { CallOptions } from '../connection/call-types.ts';
import { ConflictError, InvalidRequestError } from '../errors.ts';
import { ReadSet } from './read-set.ts';
import { type KeyId, WriteSet } from './write-set.ts';

/** One call of the function of `atomically`. All namespaces of its `tx` share this state. */
export class Attempt {
  readonly reads: ReadSet;
  readonly writes = new WriteSet();
  private readonly options: CallOptions;
  /** The puts with `ifRevision`. */
  private readonly expectations: { readonly id: KeyId; readonly name: string; readonly revision: number }[] = [];
  private pendingReads = 0;
  private isOver = false;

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
    // The writes that follow such a read would be missing from the commit, as with `forEach(async …)`.
    if (this.pendingReads > 0)
      throw new InvalidRequestError('the function of atomically has ended before one of its reads; await each tx.get');
    for (const { id, name, revision } of this.expectations) {
      const actual = (await this.read(id))?.modRevision ?? 0;
      if (actual !== revision) throw new ConflictError(name, revision, actual);
    }
    return result;
  }

  /** @throws InvalidRequestError */
  requireRunning(call: string): void {
    if (this.isOver) throw new InvalidRequestError(`${call} was called after the function of atomically had ended`);
  }

  async read(id: KeyId, { timeoutMs, signal }: CallOptions = {}): Promise<mvccpb.KeyValue | undefined> {
    const { options } = this;
    this.pendingReads++;
    try {
      return await this.reads.read(id, { timeoutMs: timeoutMs ?? options.timeoutMs, signal: signal ?? options.signal });
    } finally {
      this.pendingReads--;
    }
  }

  expectRevision(id: KeyId, name: string, revision: number): void {
    this.expectations.push({ id, name, revision });
  }
}
