import fs from 'node:fs';
import { promisify } from 'node:util';

interface FileCall {
  readonly now: () => unknown;
  readonly inBackground: () => Promise<unknown>;
}

/**
 * A procedure that yields its calls of the file system. A serving member must not block, and a process that exits must.
 * This form lets both run the same procedure.
 */
export type FileCalls<Result> = Generator<FileCall, Result, unknown>;

/** Runs a procedure with blocking calls. */
export function runNow(calls: FileCalls<unknown>): void {
  for (let step = calls.next(); !step.done;) {
    let result: unknown;
    try {
      result = step.value.now();
    } catch (error) {
      step = calls.throw(error);
      continue;
    }
    step = calls.next(result);
  }
}

/** Runs a procedure with calls in the thread pool, one at a time. */
export async function runInBackground(calls: FileCalls<unknown>): Promise<void> {
  for (let step = calls.next(); !step.done;) {
    step = await step.value.inBackground().then(
      (result) => calls.next(result),
      (error) => calls.throw(error),
    );
  }
}

function fileCall<Args extends unknown[], Result>(
  now: (...args: Args) => Result,
  inBackground: NoInfer<(...args: Args) => Promise<Result>>,
): (...args: Args) => FileCalls<Result> {
  return function* (...args) {
    return (yield { now: () => now(...args), inBackground: () => inBackground(...args) }) as Result;
  };
}

const exact = { bigint: true } as const;
const withParents = { recursive: true, mode: 0o755 } as const;

export const open = fileCall(fs.openSync, promisify(fs.open));
export const close = fileCall(fs.closeSync, promisify(fs.close));
export const rename = fileCall(fs.renameSync, fs.promises.rename);
export const makeFolder = fileCall(
  (path: string) => fs.mkdirSync(path, withParents),
  (path) => fs.promises.mkdir(path, withParents),
);
export const stat = fileCall(
  (path: string) => fs.statSync(path, exact),
  (path) => fs.promises.stat(path, exact),
);
export const fstat = fileCall(
  (descriptor: number) => fs.fstatSync(descriptor, exact),
  (descriptor) => promisify(fs.fstat)(descriptor, exact),
);

/** Returns undefined if the procedure fails, for any reason. */
export function* orUndefined<Result>(calls: FileCalls<Result>): FileCalls<Result | undefined> {
  try {
    return yield* calls;
  } catch {
    return undefined;
  }
}
