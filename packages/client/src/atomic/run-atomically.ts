import { latin1ToBytes } from '@quorate/base';
import type { ClientParts } from '../client-parts.ts';
import type { CallOptions } from '../connection/call-types.ts';
import { ConflictError } from '../errors.ts';
import type { KeyValueReader } from '../keys/key-value.ts';
import { rootNamespace } from '../keys/namespace.ts';
import type { RunChange } from '../keys/update-turns.ts';
import { conflictPause } from '../retry-pause.ts';
import { AtomicTransaction } from './atomic-transaction.ts';
import { Attempt } from './attempt.ts';
import { commitWrites } from './commit-writes.ts';

/** An attempt that is not done has written nothing. If a key has caused that, `key` names it. */
type Outcome<Result> =
  | { readonly isDone: true; readonly result: Result }
  | { readonly isDone: false; readonly error: unknown; readonly key?: Uint8Array };

/** Runs the function of `atomically` until its writes are committed. */
export async function runAtomically<Value, Stored, Result>(
  parts: ClientParts,
  reader: KeyValueReader<Value>,
  task: (tx: AtomicTransaction<Value, Stored>) => Result | PromiseLike<Result>,
  { timeoutMs, signal }: CallOptions,
): Promise<Result> {
  const { clock, defaultTimeoutMs } = parts.caller.parts;
  const options = { timeoutMs, signal };
  const startMs = clock.nowMs();
  const tryOnce = () => runAttempt(parts, (attempt) => task(new AtomicTransaction(parts, attempt, reader)), options);
  const first = await tryOnce();
  if (first.isDone) return first.result;
  const repeat = async (run: RunChange): Promise<Result> => {
    // As in `update`, the wait for a turn does not count towards the default timeout.
    const endMs = (timeoutMs === undefined ? clock.nowMs() : startMs) + (timeoutMs ?? defaultTimeoutMs);
    let { error } = first;
    for (let conflicts = 1; clock.nowMs() < endMs; conflicts++) {
      const outcome = await run(tryOnce);
      if (outcome.isDone) return outcome.result;
      error = outcome.error;
      await conflictPause(parts, conflicts);
    }
    throw error;
  };
  // The calls of this client that conflict on one key take turns. Otherwise n calls would need n² attempts.
  return await (first.key === undefined ? repeat(async (run) => run()) : parts.updates.run(first.key, options, repeat));
}

async function runAttempt<Result>(
  parts: ClientParts,
  task: (attempt: Attempt) => Result | PromiseLike<Result>,
  options: CallOptions,
): Promise<Outcome<Result>> {
  const { signal } = options;
  if (signal?.aborted) throw signal.reason;
  const attempt = new Attempt(parts, options);
  const { reads, writes } = attempt;
  const running = attempt.run(() => task(attempt));
  await running.catch(() => {});
  // The function may have caught the error of that read, or have replaced it with its own.
  if (reads.revisionError !== undefined) return { isDone: false, error: reads.revisionError };
  // The reads show a state that the cluster had during the call. So an error, or a result without writes, is final.
  const result = await running;
  if (signal?.aborted) throw signal.reason;
  const changed = writes.isEmpty ? undefined : await commitWrites(parts, reads, writes, options);
  if (changed === undefined) return { isDone: true, result };
  const key = latin1ToBytes(changed.id);
  const error = new ConflictError(rootNamespace.nameOf(key).key, changed.expected, changed.actual);
  return { isDone: false, error, key };
}
