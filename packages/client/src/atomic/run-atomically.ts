import type { ClientParts } from '../client-parts.ts';
import type { CallOptions } from '../connection/call-types.ts';
import type { KeyValueReader } from '../keys/key-value.ts';
import { rejectAsyncForEach } from './async-for-each.ts';
import { AtomicCall, type AtomicResult } from './atomic-call.ts';
import { AtomicTransaction } from './atomic-transaction.ts';

/** The options of `atomically`. */
export interface AtomicOptions extends CallOptions {
  /** The call returns `{ result, revision }` instead of only the result of the function. */
  readonly withRevision?: boolean | undefined;
}

/** Runs the function of `atomically` until its writes are committed. */
export async function runAtomically<Value, Stored, Result>(
  parts: ClientParts,
  reader: KeyValueReader<Value>,
  task: (tx: AtomicTransaction<Value, Stored>) => Result | PromiseLike<Result>,
  options: AtomicOptions,
): Promise<Result | AtomicResult<Result>> {
  rejectAsyncForEach(Function.prototype.toString.call(task));
  const call = new AtomicCall(parts, 'atomically', options);
  const tryOnce = () =>
    call.attempt((attempt) => call.callFunction(() => task(new AtomicTransaction(parts, attempt, reader))));
  const tryUntilDone = async (): Promise<AtomicResult<Result>> => {
    const first = await tryOnce();
    if (first.isDone) return first;
    if (first.turnKey === undefined) return await call.repeat(tryOnce);
    // The calls of this client that conflict on one key take turns. Otherwise n calls would need n² attempts.
    return await parts.updates.run(first.turnKey, options, (run) => call.repeat(() => run(tryOnce)));
  };
  try {
    // Inside another function, this call may only read. That function's commit must wait to learn whether it does.
    const { result, revision } = await (call.outer?.track(tryUntilDone()) ?? tryUntilDone());
    return options.withRevision ? { result, revision } : result;
  } finally {
    call.close();
  }
}
