import type { Worker } from 'node:worker_threads';
import { workerScript } from './worker-script.ts';

/** A task for the worker thread. Only the first 72 bytes of a password are hashed and compared. */
export type BcryptTask =
  | { readonly kind: 'hash'; readonly password: Uint8Array; readonly cost: number; readonly salt: Uint8Array }
  | { readonly kind: 'compare'; readonly password: Uint8Array; readonly hash: string };

/** The hash, or whether the password matches the hash. */
export type BcryptResult = string | boolean;

interface Pending {
  readonly resolve: (result: BcryptResult) => void;
  readonly reject: (error: Error) => void;
}

let thread: { readonly worker: Worker; readonly pending: Pending[] } | undefined;

/**
 * Runs a task in the worker thread, which all members of the process share. The first task starts it. Results arrive in
 * the order of the tasks.
 */
export function runBcryptTask(task: BcryptTask): Promise<BcryptResult> {
  thread ??= startThread();
  const { worker, pending } = thread;
  return new Promise((resolve, reject) => {
    pending.push({ resolve, reject });
    // The thread keeps the process alive while it has tasks, and not while it is idle.
    worker.ref();
    worker.postMessage(task);
  });
}

function startThread(): { worker: Worker; pending: Pending[] } {
  // Loading this module would delay each start.
  const threads = process.getBuiltinModule('node:worker_threads');
  const worker = new threads.Worker(workerScript(), { eval: true });
  const pending: Pending[] = [];
  worker.on('message', (result: BcryptResult) => {
    pending.shift()?.resolve(result);
    if (pending.length === 0) worker.unref();
  });
  worker.on('error', (error) => {
    if (thread?.worker === worker) thread = undefined;
    for (const { reject } of pending.splice(0)) reject(error instanceof Error ? error : new Error(String(error)));
  });
  worker.unref();
  return { worker, pending };
}
